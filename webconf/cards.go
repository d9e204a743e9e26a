package webconf

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/backups/change"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/node/restore"
)

const cardsPath = "/backups/cards"

// cardRoutes returns the routes for smart cards. Where MayView suffices, the owner of the card or request is checked later.
func cardRoutes() []route {
	return []route{
		getRoute(cardsPath, cluster.MayView, cardsPage),
		postRoute(cardsPath, cluster.MayManageBackups, chooseCards).confirms(review.Access, review.Final),
		postRoute(cardsPath+"/request", cluster.MayManageBackups, requestCard),
		getRoute(cardsPath+"/requests/:id", cluster.MayManageBackups, backupCardPage),
		postRoute(cardsPath+"/requests/:id", cluster.MayManageBackups, addCard),
		postRoute(cardsPath+"/answer", cluster.MayManageBackups, addPastedCard),
		postRoute(cardsPath+"/remove", cluster.MayManageBackups, removeCard),
		postRoute(restorePath+"/:id/card", cluster.MaySynchronize, submitRestoreCard).forwardable(),

		getRoute("/account/cards", cluster.MayView, accountFormPage("cards")),
		postRoute("/account/cards", cluster.MayView, throttled(registerOwnCard)),
		postRoute("/activate/card", cluster.MayActivate, activateWithCard),
		getRoute(cardRequestsPath+":id", cluster.MayView, cardRequestPage),
		postRoute(cardRequestsPath+":id", cluster.MayView, answerCardRequest).limit(maxKeyList).confirms(allKinds...),

		getRoute(pinPath, cluster.MayView, pinPage),
		postRoute(pinPath, cluster.MayView, changeCardPIN),
		getRoute("/cards/:card", cluster.MayView, withObject((*call).card, cardPage)),
		getRoute("/cards/:card/remove", cluster.MayView, cardDialogPage("remove")),
		postRoute("/cards/:card/remove", cluster.MayView, withObject((*call).card, removeCustodianCard)),
		getRoute("/cards/:card/hand-over", cluster.MayManageCodes, cardDialogPage("hand-over")),
		postRoute("/cards/:card/hand-over", cluster.MayManageCodes, withObject((*call).card, requestHandOver)),
		getRoute("/cards/:card/spare", cluster.MayManageBackups, cardDialogPage("spare")),
		postRoute("/cards/:card/spare", cluster.MayManageBackups, requestSpare(spareOf)).confirms(review.Access),
		getRoute("/cards/:card/replace", cluster.MayManageBackups, cardDialogPage("replace")),
		postRoute("/cards/:card/replace", cluster.MayManageBackups, requestSpare(insteadOf)).confirms(review.Access),
	}
}

type cardsView struct {
	backups.CardsView
	Code       bool // there is a recovery code
	Custodians []custody.Card
	Needs      []change.Task // what other cards would need
	Wrapped    bool          // backups have keys under a wrapping key
}

// OneLoss warns if no card may be lost.
func (v cardsView) OneLoss() string { return change.OneLoss(v.CardsView) }

func cardsPage(c *call) error { return showCards(c, nil) }

func showCards(c *call, f *form) error {
	s := c.look()
	v := situation.NewBackups(s).View
	held := slices.DeleteFunc(custody.KnownCards(c.m.State()), func(k custody.Card) bool { return !k.ForSlots() })
	return c.show(cardsPageOf(cardsView{v.Cards, v.Code != nil, held, s.BackupChange().Another, len(v.Coverage.Devices) > 0}, f))
}

func cardsPageOf(v cardsView, f *form) page {
	if f == nil && v.Need > 0 {
		f = newForm("choose", map[string]string{"need": strconv.Itoa(v.Need)})
	}
	return page{Name: "cards", Title: "Smart cards", Nav: cardsPath, Live: true, Form: f, Data: v}
}

// requestCard starts the registration of a card for backups.
func requestCard(c *call) error {
	f := c.readForm("register")
	r, err := c.m.Backups.AskCard(c.actor, f.text("holder"))
	if err != nil {
		return c.again(f, "holder", err, showCards)
	}
	return c.redirect(backupCardPath(r))
}

func backupCardPath(r backups.CardRequest) string {
	return cardsPath + "/requests/" + strings.ReplaceAll(r.Number, " ", "")
}

// Parameters of that page, with the ID of a registered card: the new one is its spare, or takes its place.
const spareOf, insteadOf = "spare", "lost"

func (c *call) backupCardRequest() (card.Asked, error) {
	return c.m.Backups.CardAsked(c.actor, c.Param("id"))
}

func backupCardPage(c *call) error { return showBackupCard(c, nil) }

func showBackupCard(c *call, f *form) error {
	a, err := c.backupCardRequest()
	if err != nil {
		return err
	}
	step := cardStep{Title: "Register the card of " + a.Holder, Nav: cardsPath, Text: "Present the new card. Nothing on it is changed."}
	path := cardsPath + "/requests/" + a.ID()
	for _, as := range []string{spareOf, insteadOf} {
		if of := c.QueryParam(as); of != "" {
			path += "?" + as + "=" + url.QueryEscape(of)
			break
		}
	}
	step.Prompt = c.prompt(cardPrompt{Asked: &a, Button: "Register card", Path: path, Back: cardsPath}, f)
	return c.show(step.page(f))
}

func addCard(c *call) error {
	ctx, of := c.Request().Context(), cmp.Or(c.QueryParam(spareOf), c.QueryParam(insteadOf))
	return c.withCard(c.backupCardRequest, showBackupCard, func(answer []byte) error {
		if of == "" {
			return c.registered(c.m.Backups.AddCard(ctx, c.actor, answer))
		}
		old, err := backups.FindCard(c.m.State(), of)
		if err != nil {
			return err
		}
		check, err := c.m.Backups.AddSpare(ctx, c.actor, answer, old, c.QueryParam(spareOf) == "")
		if err != nil || old.Share == 0 {
			return c.registered(check, err)
		}
		return c.done(changePath, "The card "+check+" is registered, and opens new backups.")
	})
}

func (c *call) registered(check string, err error) error {
	if err != nil {
		return err
	}
	return c.done(cardsPath, "The card "+check+" is registered. Write this check value on it.")
}

// addPastedCard accepts the answer to any open request, as the form of earlier releases sends it.
func addPastedCard(c *call) error {
	f := c.readForm("register", "answer")
	if err := c.registered(c.m.Backups.AddCard(c.Request().Context(), c.actor, []byte(f.secret("answer")))); err != nil {
		return c.again(f, "", err, showCards)
	}
	return nil
}

func chooseCards(c *call) error {
	f := c.readForm("choose")
	need, err := strconv.Atoi(f.text("need"))
	if err != nil || need < 1 {
		f.fail("need", "Enter how many people are needed.")
	}
	if len(f.Values["card"]) == 0 {
		f.fail("card", "Select the cards.")
	}
	if f.text("known") == "" {
		f.fail("known", "Confirm that you know this.")
	}
	if !f.ok() {
		return showCards(c, f)
	}
	if err := c.m.Backups.Protect(c.Request().Context(), c.actor, need, f.Values["card"]); err != nil {
		return c.again(f, "need", err, showCards)
	}
	v := situation.NewBackups(c.look()).Cards
	return c.done(changePath, fmt.Sprintf("New backups need the cards of %d of %d people.", v.Need, v.People()))
}

func removeCard(c *call) error {
	f := c.readForm("remove")
	k, err := backups.FindCard(c.m.State(), f.text("unused"))
	if err != nil {
		return err
	}
	if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.RemoveBackupCard{Point: k.Point}, c.actor); err != nil {
		return err
	}
	return c.done(cardsPath, "The card has been removed.")
}

// cardRequestOfBackup returns the request of an opened backup that waits for cards.
func cardRequestOfBackup(r restore.Opened, err error) (card.Asked, error) {
	if err != nil {
		return card.Asked{}, err
	}
	if r.Cards == nil || r.Cards.Missing == 0 {
		return card.Asked{}, acts.Refuse("this backup needs no more smart cards")
	}
	return card.ParseRequest([]byte(r.Cards.Text))
}

// backupPrompt returns the prompt of an opened backup on its page, or nil if it needs no card. Cards that were read are not asked again.
func (c *call) backupPrompt(r restore.Opened, path string, f *form) *cardPrompt {
	a, err := cardRequestOfBackup(r, nil)
	if err != nil {
		return nil
	}
	read := func(point []byte) bool {
		share, wanted := a.Wants(point)
		return wanted && r.Cards.Cards[share].Read
	}
	return c.prompt(cardPrompt{Asked: &a, Button: "Read card", Path: path, read: read}, f)
}

// giveCard accepts the answer of a card for the opened backup id. It returns to path while cards are missing, and then calls enough.
func (c *call) giveCard(id, path string, show func(*call, *form) error, enough func() error) error {
	asked := func() (card.Asked, error) { return cardRequestOfBackup(c.m.Restores.Opened(c.actor, id)) }
	return c.withCard(asked, show, func(answer []byte) error {
		r, err := c.m.Restores.GiveCard(c.Request().Context(), c.actor, id, answer)
		if err != nil {
			return err
		}
		if r.Cards.Missing > 0 {
			return c.done(path, "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
		}
		return enough()
	})
}

// submitRestoreCard accepts the answer of a card while keys are restored.
func submitRestoreCard(c *call) error {
	path := restorePath + "/" + c.Param("id")
	return c.giveCard(c.Param("id"), path, showOpenedBackup, func() error {
		return c.done(path, "Enough cards have been read. Select the keys to restore.")
	})
}
