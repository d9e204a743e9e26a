package slotpages

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

type cardView struct {
	custody.Card
	Path string
	Own  bool // the card is registered for the user's account

	HasFile    bool // it is a spare for backups, to which shares were copied
	Unfinished bool // steps of the last change of the cards are left
}

func findCard(c *base.Call) (custody.Card, error) {
	return custody.FindCard(c.Member.State(), c.Param("card"))
}

func cardPage(c *base.Call, k custody.Card) error {
	v := newCardView(k, c.Actor.Name)
	_, v.HasFile = spares.FileOf(c.Member.State(), model.BackupCard{Point: k.Point})
	v.Unfinished = v.HasFile && c.LoadSituation().BackupChange().Open()
	return c.Show(v.page())
}

// CardPageOf returns the page of a smart card.
func CardPageOf(k custody.Card, account string) base.Page { return newCardView(k, account).page() }

func newCardView(k custody.Card, account string) cardView {
	return cardView{Card: k, Path: paths.Card(k.Check), Own: k.Custodian == account}
}

func (v cardView) page() base.Page {
	return base.Page{Name: "onecard", Title: "Card " + v.Check, Nav: base.CardsPath, Live: true, Data: v}
}

// cardDialogs holds the forms for a card, by the last segment of their path.
var cardDialogs = map[string]func(*state.State, custody.Card) (base.Dialog, error){"hand-over": handOverDialog, "remove": removeCardDialog,
	"spare": spareDialog, "replace": replaceDialog}

func cardDialogPage(name string) func(*base.Call) error {
	return func(c *base.Call) error { return showCardDialog(c, base.NewForm(name, nil)) }
}

func showCardDialog(c *base.Call, f *base.Form) error {
	k, err := findCard(c)
	if err != nil {
		return err
	}

	d, err := cardDialogs[f.Name](c.Member.State(), k)
	if err != nil {
		return err
	}

	if k.Backups && (f.Name == "spare" || f.Name == "replace") {
		for _, t := range c.Glance().BackupChange().Another {
			d.Text = append(d.Text, "Afterwards: "+t.Text)
		}
	}

	d.Nav = base.CardsPath
	d.Back = paths.Card(k.Check)
	d.Action = d.Back + "/" + f.Name
	d.Crumbs = []base.Crumb{{Text: k.Check, Path: d.Back}}
	return c.Show(d.Page(f))
}

func handOverDialog(s *state.State, k custody.Card) (base.Dialog, error) {
	d := base.Dialog{Title: "Hand the card over", Guide: "custodians-and-cards#hand-a-card-over", Button: "Continue",
		Text: []string{"Both people must be present, to change the PIN."}}
	if slots := slices.Concat(k.Slots, k.Stray); len(slots) > 0 {
		d.Text = append(d.Text, "The card takes its shares with it, so its new holder becomes a custodian of "+words.And(slots)+".")
	}
	if len(k.Slots) > 0 && len(s.Custodians[k.Custodian].Cards) > 1 {
		d.Warning = k.Custodian + " has another card with these shares. " +
			"It no longer counts in Keyferry afterwards, but the slots need a new authentication code to make it useless."
	}

	isOther := func(b model.BackupCard) bool { return b.Holder == k.Holder && b.Share > 0 && b.Check() != k.Check }
	if k.Backups && slices.ContainsFunc(s.Backup.Cards.Known, isOther) {
		d.Warning = strings.TrimSpace(d.Warning + " Another card of " + k.Holder +
			" still opens backups afterwards: hand it over too, or choose the cards again without it.")
	}

	if k.ForSlots() {
		people := []base.Choice{{Value: "", Words: "Select a person"}}
		for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
			if len(s.Custodians[name].Cards) == 0 && !s.Accounts[name].Disabled {
				people = append(people, base.Choice{Value: name, Words: name})
			}
		}
		d.Fields = append(d.Fields, base.Input{Name: "account", Label: "Account of the new holder",
			Hint: "Only people who have no smart card yet are listed.", Type: "select", Choices: people})
	}

	if k.Holder != "" {
		d.Fields = append(d.Fields, base.Input{Name: "holder", Label: "Name of the new holder",
			Hint: "For backups, the card is now registered for " + k.Holder + "."})
	}
	return d, nil
}

func requestHandOver(c *base.Call, k custody.Card) error {
	f := c.ReadForm("hand-over")
	a, err := c.Member.Custody.Cards.AskHandOver(c.Actor, custody.HandOver{Point: k.Point, Account: f.Text("account"), Holder: f.Text("holder")})
	if err != nil {
		f.Fail("", "%s", words.Sentence(httperr.Classify(err).Message))
		return showCardDialog(c, f)
	}
	return cardprompt.Redirect(c, a)
}

func removeCardDialog(_ *state.State, k custody.Card) (base.Dialog, error) {
	if k.Custodian == "" {
		return base.Dialog{}, acts.Refuse("the card %s is not registered for a custodian", k.Check)
	}
	return base.Dialog{Title: "Remove a lost card", Guide: "smart-cards#replace-a-lost-card", Button: "Review removal",
		Text: []string{fmt.Sprintf("Remove this card of %s if it is lost or stolen. The next page shows the consequences.", k.Custodian)}}, nil
}

func removeCustodianCard(c *base.Call, k custody.Card) error {
	if err := c.Member.Custody.Cards.Remove(c.Request().Context(), c.Caller(), k.Point); err != nil {
		return c.ShowAgain(c.ReadForm("remove"), "", err, showCardDialog)
	}
	if k.Custodian == c.Actor.Name {
		return c.Done("/account", "The card has been removed. You can register another one now.")
	}
	return c.Done(base.CardsPath, "The card has been removed. "+k.Custodian+" can register another one under “Your account”.")
}

func spareDialog(s *state.State, k custody.Card) (base.Dialog, error) {
	d := base.Dialog{Title: "Register a spare card for backups", Guide: "custodians-and-cards#register-a-spare-card", Button: "Continue",
		Text: []string{"Only the spare is needed. Both cards together count as one person: " + k.Holder + "."}}
	if k.Backups {
		d.Text = []string{"Present the spare, and then this card, which copies its shares to it. Both cards together count as one person: " + k.Holder + ".",
			"The spare then opens the same backups and key domains as this card. For backups from an earlier choice of cards, " +
				"one of them must be in a destination of this node."}
	}
	if k.Backups && s.CoveredAct("backup.cards") {
		d.Text = append(d.Text, "A policy requires approval of a new spare first. Once it is approved, present it here again for the copy.")
	}
	return d, forBackups(k)
}

func replaceDialog(s *state.State, k custody.Card) (base.Dialog, error) {
	d := base.Dialog{Title: "Replace a lost card for backups", Guide: "smart-cards#replace-a-lost-card", Button: "Continue",
		Text: []string{"Have the new card of " + k.Holder + " ready."}}
	if k.Backups {
		d.Warning = "A new backup key is created without the lost card. Older backups still open with it, and not with the new one."
		if len(s.Policies) > 0 {
			d.Text = append(d.Text, "If this needs approval, remove the lost card from the list afterwards.")
		}
	}
	return d, forBackups(k)
}

// forBackups returns an error unless the card is registered for backups.
func forBackups(k custody.Card) error {
	if k.Holder == "" {
		return acts.Refuse("the card %s is not registered for backups", k.Check)
	}
	return nil
}

// requestSpare returns the handler that starts to register a spare or a replacement for a backup card.
func requestSpare(as string) func(*base.Call) error {
	return func(c *base.Call) error {
		k, err := findCard(c)
		if err == nil {
			err = forBackups(k)
		}
		if err == nil && k.Backups && as == spareOf {
			err = c.Member.Backups.CheckCopy(k.Point)
		}
		if err == nil && k.Backups {
			err = c.Member.Backups.ReviewSpare(c.Request().Context(), c.Caller())
		}
		if err != nil {
			return err
		}

		r, err := c.Member.Backups.AskCard(c.Actor, k.Holder)
		if err != nil {
			return err
		}
		return c.SeeOther(backupCardPath(r) + "?" + as + "=" + k.ID())
	}
}

func pinPage(c *base.Call) error { return showPIN(c, nil) }

func showPIN(c *base.Call, f *base.Form) error {
	step := cardprompt.Step{Title: "Change the PIN of a card", Nav: base.CardsPath, Guide: "custodians-and-cards#change-a-pin",
		Text: "The card can be a custodian’s, one for backups, or any other, such as that of an HSM’s administrator. It need not be registered."}
	step.Prompt = cardprompt.Complete(c, cardprompt.Prompt{NewPIN: true, Button: "Change PIN", Path: base.PINPath, Back: base.CardsPath}, f)
	return c.Show(step.Page(f))
}

func changeCardPIN(c *base.Call) error {
	f := cardprompt.ReadForm(c)
	id := cardprompt.ChosenCard(f)
	checkNewPIN(f)
	if !f.OK() {
		return showPIN(c, f)
	}

	name, err := c.Member.Cards.ChangePIN(c.Request().Context(), c.Caller(), id, f.Code("pin"), f.Code("new"))
	if err != nil {
		field := cardprompt.PINField(f)
		if reader.CodeOf(err) == reader.BadPIN { // either PIN can have the wrong length
			field = ""
		}
		return c.ShowAgain(f, field, err, showPIN)
	}
	return c.Done(base.CardsPath, "The PIN of the card "+name+" has been changed, and the new one works.")
}

func checkNewPIN(f *base.Form) {
	f.Twice("new", "again", "new PIN")
	if f.Secret("pin") != "" && (f.Secret("new") == "" || f.Secret("new") == f.Secret("pin")) {
		f.Fail("new", "Choose a PIN that differs from the current one.")
	}
}
