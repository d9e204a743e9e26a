package webconf

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/webconf/paths"
)

const pinPath = "/cards/pin"

type cardView struct {
	custody.Card
	Path string
	Own  bool
}

func (c *call) card() (custody.Card, error) { return custody.FindCard(c.m.State(), c.Param("card")) }

func cardPage(c *call, k custody.Card) error {
	return c.show(cardPageOf(k, c.actor.Name))
}

func cardPageOf(k custody.Card, account string) page {
	return page{Name: "onecard", Title: "Card " + k.Check, Nav: cardsPath, Live: true, Data: cardView{k, paths.Card(k.Check), k.Custodian == account}}
}

// cardDialogs holds the forms for a card, by the last segment of their path.
var cardDialogs = map[string]func(*cluster.State, custody.Card) (dialog, error){"hand-over": handOverDialog, "remove": removeCardDialog,
	"spare": spareDialog, "replace": replaceDialog}

func cardDialogPage(name string) func(*call) error {
	return func(c *call) error { return showCardDialog(c, newForm(name, nil)) }
}

func showCardDialog(c *call, f *form) error {
	k, err := c.card()
	if err != nil {
		return err
	}
	d, err := cardDialogs[f.Name](c.m.State(), k)
	if err != nil {
		return err
	}
	if k.Backups && (f.Name == "spare" || f.Name == "replace") {
		for _, t := range c.glance().BackupChange().Another {
			d.Text = append(d.Text, "Afterwards: "+t.Text)
		}
	}
	d.Nav, d.Back = cardsPath, paths.Card(k.Check)
	d.Action, d.Crumbs = d.Back+"/"+f.Name, []crumb{{k.Check, d.Back}}
	return c.show(d.page(f))
}

func handOverDialog(s *cluster.State, k custody.Card) (dialog, error) {
	d := dialog{Title: "Hand the card over", Guide: "custodians-and-cards#hand-a-card-over", Button: "Continue",
		Text: []string{"Both people must be present, to change the PIN."}}
	if slots := slices.Concat(k.Slots, k.Stray); len(slots) > 0 {
		d.Text = append(d.Text, "The card takes its shares with it, so its new holder becomes a custodian of "+words.And(slots)+".")
	}
	if len(k.Slots) > 0 && len(s.Custodians[k.Custodian].Cards) > 1 {
		d.Warning = k.Custodian + " has another card with these shares. " +
			"It no longer counts in Keyferry afterwards, but the slots need a new authentication code to make it useless."
	}
	isOther := func(b cluster.BackupCard) bool { return b.Holder == k.Holder && b.Share > 0 && b.Check() != k.Check }
	if k.Backups && slices.ContainsFunc(s.Backup.Cards.Known, isOther) {
		d.Warning = strings.TrimSpace(d.Warning + " Another card of " + k.Holder +
			" still opens backups afterwards: hand it over too, or choose the cards again without it.")
	}
	if k.ForSlots() {
		people := []choice{{Value: "", Words: "Select a person"}}
		for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
			if len(s.Custodians[name].Cards) == 0 && !s.Accounts[name].Disabled {
				people = append(people, choice{Value: name, Words: name})
			}
		}
		d.Fields = append(d.Fields, input{Name: "account", Label: "Account of the new holder",
			Hint: "Only people who have no smart card yet are listed.", Type: "select", Choices: people})
	}
	if k.Holder != "" {
		d.Fields = append(d.Fields, input{Name: "holder", Label: "Name of the new holder", Hint: "For backups, the card is now registered for " + k.Holder + "."})
	}
	return d, nil
}

func requestHandOver(c *call, k custody.Card) error {
	f := c.readForm("hand-over")
	a, err := c.m.Custody.Cards.AskHandOver(c.actor, custody.HandOver{Point: k.Point, Account: f.text("account"), Holder: f.text("holder")})
	if err != nil {
		f.fail("", "%s", words.Sentence(httperr.Classify(err).Message))
		return showCardDialog(c, f)
	}
	return c.redirectToCard(a)
}

func removeCardDialog(s *cluster.State, k custody.Card) (dialog, error) {
	if k.Custodian == "" {
		return dialog{}, acts.Refuse("the card %s is not registered for a custodian", k.Check)
	}
	d := dialog{Title: "Remove a lost card", Guide: "smart-cards#replace-a-lost-card", Button: "Remove card", Danger: true,
		Text: []string{fmt.Sprintf("The card no longer gives the shares of %s. If it is found, %[1]s can register it again.", k.Custodian)}}
	if len(k.Slots) > 0 {
		d.Text = append(d.Text, "A security officer then has to give "+words.And(k.Slots)+" a new authentication code, which makes the card useless.")
	}
	if k.Backups {
		d.Text = append(d.Text, "The card also opens the keys in backups until a security officer replaces it there.")
	}
	var locked []string
	for _, share := range s.SharesOn(k.Point) {
		if s.Holds(share.Slot, k.Custodian, share.Split) == nil && len(s.CardsOf(share.Share)) == 1 && s.Live(share.Slot, share.Split) <= share.Split.Threshold {
			locked = slices.Compact(append(locked, share.Slot))
		}
	}
	if len(locked) > 0 {
		d.Warning = "Too few custodians are left to activate " + words.And(locked) + ". Copy the keys elsewhere before it closes."
	}
	return d, nil
}

func removeCustodianCard(c *call, k custody.Card) error {
	if err := c.m.Custody.Cards.Remove(c.Request().Context(), c.actor, k.Point); err != nil {
		return c.again(c.readForm("remove"), "", err, showCardDialog)
	}
	if k.Custodian == c.actor.Name {
		return c.done("/account", "The card has been removed. You can register another one now.")
	}
	return c.done(cardsPath, "The card has been removed. "+k.Custodian+" can register another one under “Your account”.")
}

func spareDialog(_ *cluster.State, k custody.Card) (dialog, error) {
	d := dialog{Title: "Register a spare card for backups", Guide: "custodians-and-cards#register-a-spare-card", Button: "Continue",
		Text: []string{"Only the spare is needed. Both cards together count as one person: " + k.Holder + "."}}
	if k.Backups {
		d.Text = append(d.Text, "A new backup key is created for all cards. Older backups do not open with the spare.")
	}
	return d, forBackups(k)
}

func replaceDialog(s *cluster.State, k custody.Card) (dialog, error) {
	d := dialog{Title: "Replace a lost card for backups", Guide: "smart-cards#replace-a-lost-card", Button: "Continue",
		Text: []string{"Have the new card of " + k.Holder + " ready."}}
	if k.Backups {
		d.Warning = "A new backup key is created without the lost card. Older backups still open with it, and not with the new one."
		if len(s.Policies) > 0 {
			d.Text = append(d.Text, "If this needs approval, remove the lost card from the list afterwards.")
		}
	}
	return d, forBackups(k)
}

func forBackups(k custody.Card) error {
	if k.Holder == "" {
		return acts.Refuse("the card %s is not registered for backups", k.Check)
	}
	return nil
}

// requestSpare returns the handler that starts to register a spare or a replacement for a backup card.
func requestSpare(as string) func(*call) error {
	return func(c *call) error {
		k, err := c.card()
		if err == nil {
			err = forBackups(k)
		}
		if err == nil && k.Backups {
			err = c.m.Backups.ReviewSpare(c.Request().Context(), c.actor)
		}
		if err != nil {
			return err
		}
		r, err := c.m.Backups.AskCard(c.actor, k.Holder)
		if err != nil {
			return err
		}
		return c.redirect(backupCardPath(r) + "?" + as + "=" + k.ID())
	}
}

func pinPage(c *call) error { return showPIN(c, nil) }

func showPIN(c *call, f *form) error {
	step := cardStep{Title: "Change the PIN of a card", Nav: cardsPath, Guide: "custodians-and-cards#change-a-pin",
		Text: "The card can be a custodian’s, one for backups, or any other, such as that of an HSM’s administrator. It need not be registered."}
	step.Prompt = c.prompt(cardPrompt{NewPIN: true, Button: "Change PIN", Path: pinPath, Back: cardsPath}, f)
	return c.show(step.page(f))
}

func changeCardPIN(c *call) error {
	f := c.readCardForm()
	id := f.chosenCard()
	if f.checkNewPIN(); !f.ok() {
		return showPIN(c, f)
	}
	name, err := c.m.Cards.ChangePIN(c.Request().Context(), c.actor, id, f.code("pin"), f.code("new"))
	if err != nil {
		field := f.pinField()
		if reader.CodeOf(err) == reader.BadPIN { // either PIN can have the wrong length
			field = ""
		}
		return c.again(f, field, err, showPIN)
	}
	return c.done(cardsPath, "The PIN of the card "+name+" has been changed, and the new one works.")
}

func (f *form) checkNewPIN() {
	f.twice("new", "again", "new PIN")
	if f.secret("pin") != "" && (f.secret("new") == "" || f.secret("new") == f.secret("pin")) {
		f.fail("new", "Choose a PIN that differs from the current one.")
	}
}
