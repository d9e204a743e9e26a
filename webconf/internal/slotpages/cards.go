package slotpages

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// Smart cards that protect the keys in backups. A card is first registered for a holder, and later chosen as one of the cards that open
// backups. A spare is a second card of the same holder: both count as one person.

// A CardsView is the data of the list of smart cards.
type CardsView struct {
	backups.CardsView
	Code       bool // there is a recovery code
	Custodians []custody.Card
	Wrapped    bool // backups have keys under a wrapping key
}

// OneLoss warns if no card may be lost.
func (v CardsView) OneLoss() string { return change.OneLoss(v.CardsView) }

func cardsPage(c *base.Call) error { return showCards(c, nil) }

func showCards(c *base.Call, f *base.Form) error {
	s := c.LoadSituation()
	v := situation.NewBackups(s).View
	held := slices.DeleteFunc(custody.KnownCards(c.Member.State()), func(k custody.Card) bool { return !k.ForSlots() })
	return c.Show(CardsPageOf(CardsView{v.Cards, v.Code != nil, held, len(v.Coverage.Devices) > 0}, f))
}

// CardsPageOf returns the list of smart cards.
func CardsPageOf(v CardsView, f *base.Form) base.Page {
	if f == nil && v.Need > 0 {
		f = base.NewForm("choose", map[string]string{"need": strconv.Itoa(v.Need)})
	}
	return base.Page{Name: "cards", Title: "Smart cards", Nav: base.CardsPath, Live: true, Form: f, Data: v}
}

// requestCard starts the registration of a card for backups.
func requestCard(c *base.Call) error {
	f := c.ReadForm("register")
	r, err := c.Member.Backups.AskCard(c.Actor, f.Text("holder"))
	if err != nil {
		return c.ShowAgain(f, "holder", err, showCards)
	}
	return c.SeeOther(backupCardPath(r))
}

func backupCardPath(r backups.CardRequest) string {
	return base.CardsPath + "/requests/" + strings.ReplaceAll(r.Number, " ", "")
}

// Query parameters of the page at backupCardPath. Each has the ID of a registered card: the new card becomes its spare, or replaces it.
const spareOf, insteadOf = "spare", "lost"

func backupCardRequest(c *base.Call) (card.Asked, error) {
	return c.Member.Backups.CardAsked(c.Actor, c.Param("id"))
}

func backupCardPage(c *base.Call) error { return showBackupCard(c, nil) }

func showBackupCard(c *base.Call, f *base.Form) error {
	a, err := backupCardRequest(c)
	if err != nil {
		return err
	}

	step := cardprompt.Step{Title: "Register the card of " + a.Holder, Nav: base.CardsPath, Text: "Present the new card. Nothing on it is changed."}
	if further := a.FurtherCard(); further != "" && c.QueryParam(spareOf) == "" && c.QueryParam(insteadOf) == "" { // those have said it
		step.Text = further + " " + step.Text
	}

	button := "Register card"
	if a.CopiesShares() {
		step = copyStep(a)
		button = "Copy to spare card"
	}

	path := base.CardsPath + "/requests/" + a.ID()
	for _, as := range []string{spareOf, insteadOf} {
		if of := c.QueryParam(as); of != "" {
			path += "?" + as + "=" + url.QueryEscape(of)
			break
		}
	}

	step.Prompt = cardprompt.Complete(c, cardprompt.Prompt{Asked: &a, Button: button, Path: path, Back: base.CardsPath}, f)
	return c.Show(step.Page(f))
}

func addCard(c *base.Call) error {
	ctx := c.Request().Context()
	of := cmp.Or(c.QueryParam(spareOf), c.QueryParam(insteadOf))
	asked := func() (card.Asked, error) { return backupCardRequest(c) }
	return cardprompt.Handle(c, asked, showBackupCard, func(answer []byte) error {
		if a, err := asked(); err == nil && a.CopiesShares() {
			return copyCard(c, answer)
		}
		if of == "" {
			check, err := c.Member.Backups.AddCard(ctx, c.Caller(), answer)
			return cardRegistered(c, check, err)
		}

		old, err := backups.FindCard(c.Member.State(), of)
		if err != nil {
			return err
		}
		if c.QueryParam(spareOf) != "" && old.Share > 0 {
			return registerSpare(c, answer, old)
		}

		check, err := c.Member.Backups.AddSpare(ctx, c.Caller(), answer, old, c.QueryParam(spareOf) == "")
		if err != nil || old.Share == 0 { // a card without a share opens no backup, so there is no change to finish
			return cardRegistered(c, check, err)
		}
		return c.Done(base.ChangeCodePath, "The card "+check+" is registered, and opens new backups.")
	})
}

func cardRegistered(c *base.Call, check string, err error) error {
	if err != nil {
		return err
	}
	return c.Done(base.CardsPath, "The card "+check+" is registered. Write this check value on it.")
}

func chooseCards(c *base.Call) error {
	f := c.ReadForm("choose")
	need, err := strconv.Atoi(f.Text("need"))
	if err != nil || need < 1 {
		f.Fail("need", "Enter how many people are needed.")
	}
	if len(f.Values["card"]) == 0 {
		f.Fail("card", "Select the cards.")
	}
	if f.Text("known") == "" && !c.Review.Wanted { // a browser gets the review instead
		f.Fail("known", "Confirm that you know this.")
	}
	if !f.OK() {
		return showCards(c, f)
	}

	ctx := c.Request().Context()
	s := c.Glance()
	change.ShowSteps(c.Caller(), s.BackupChange())
	change.ShowChoice(c.Caller(), s.State, situation.NewBackups(s).Cards, need, f.Values["card"])
	if err := c.Member.Backups.Protect(ctx, c.Caller(), need, f.Values["card"]); err != nil {
		return c.ShowAgain(f, "need", err, showCards)
	}

	c.Situation = nil // the cards have changed
	v := situation.NewBackups(c.LoadSituation()).Cards
	return c.Done(base.ChangeCodePath, fmt.Sprintf("New backups need the cards of %d of %d people.", v.Need, v.People()))
}

func removeCard(c *base.Call) error {
	f := c.ReadForm("remove")
	k, err := backups.FindCard(c.Member.State(), f.Text("unused"))
	if err != nil {
		return err
	}
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), &commands.RemoveBackupCard{Point: k.Point}, c.Caller()); err != nil {
		return err
	}
	return c.Done(base.CardsPath, "The card has been removed.")
}
