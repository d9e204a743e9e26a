package peoplepages

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// PassphraseDialog returns the form that sets, changes or replaces a custodian's passphrase.
func PassphraseDialog(account string, has, forgotten bool) base.Dialog {
	d := base.Dialog{Title: "Set a custodian passphrase", Nav: "/account", Guide: "m-of-n", Action: "/account/custodian", Button: "Set passphrase",
		Fields:  newSecret("custodian passphrase", nodekey.MinPassphrase),
		Warning: "Do not reuse your password. Nobody can reset the passphrase, and without it your shares are lost."}
	switch {
	case has && forgotten:
		d.Title, d.Button, d.Danger, d.Hidden = "Replace a forgotten passphrase", "Give up shares and set passphrase", true,
			[]base.Given{{Name: "what", Value: "replace"}}
		d.Warning = "You get a new custodian key and give up all your shares. A security officer must make you a custodian again."
		d.Fields = append(d.Fields, base.ConfirmNameInput(account), ownPassword)
	case has:
		d.Title, d.Button = "Change your custodian passphrase", "Change passphrase"
		d.Fields = append([]base.Input{{Name: "old", Label: "Current custodian passphrase", Type: "password"}}, d.Fields...)
	}
	return d
}

// registerOwnCard asks for the password, so that a card cannot be added in an unattended session.
func registerOwnCard(c *base.Call) error {
	f := c.ReadForm("cards", "password", "passphrase")
	if err := confirmPerson(c, f); err != nil {
		return c.ShowAgain(f, "password", err, showAccount)
	}
	a, err := c.Member.Custody.Cards.Register(c.Request().Context(), c.Caller(), f.Code("passphrase"))
	if err != nil {
		field := ""
		if f.HasSecret("passphrase") {
			field = "passphrase"
		}
		return c.ShowAgain(f, field, err, showAccount)
	}
	return cardprompt.Redirect(c, a)
}

func ownCardDialog(k model.Custodian) base.Dialog {
	d := base.Dialog{Title: "Register a smart card", Nav: "/account", Guide: "smart-cards", Action: "/account/cards",
		Button: "Continue", Fields: []base.Input{ownPassword},
		Text: []string{"This card replaces your passphrase for new shares."}}
	if custody.NeedsPassphrase(k) {
		d.Fields = append(d.Fields, base.Input{Name: "passphrase", Label: "Your custodian passphrase",
			Hint: "It still opens the shares that you have now.", Type: "password"})
	}
	if len(k.Cards) > 0 {
		d.Title, d.Text = "Register a spare card",
			[]string{"Have both cards ready: first the spare, then one that you have already registered. Together they count as one person."}
	}
	return d
}

// custodyWords is how a shared mode reads.
func custodyWords(p model.Split) string {
	return fmt.Sprintf("%d of %d", p.Threshold, len(p.Shares))
}

// setPassphrase makes a person a custodian, or changes the passphrase.
func setPassphrase(c *base.Call) error {
	f := c.ReadForm("custodian", "old", "new", "again", "password")
	if err := nodekey.CheckPassphrase(f.Code("new")); err != nil {
		f.Fail("new", "%s", words.Sentence(err.Error()))
	}
	if f.Twice("new", "again", "new passphrase"); !f.OK() {
		return showAccount(c, f)
	}
	ctx, done := c.Request().Context(), "Your custodian passphrase has been set. You can now be made a custodian."
	has := c.Member.State().Custodians[c.Actor.Name].HasPassphrase()
	var err error
	switch {
	case has && f.Text("what") == "replace":
		if f.Text("name") != c.Actor.Name {
			f.Fail("name", "To confirm that you give up your shares, enter %s.", c.Actor.Name)
			return showAccount(c, f)
		}
		if !c.Console.Tries.Allow(c.RealIP()) {
			return base.ErrTooFast
		}
		// Whoever finds an open session must not be able to give up somebody's shares.
		if err := confirmPerson(c, f); err != nil {
			return c.ShowAgain(f, "password", err, showAccount)
		}
		err = c.Member.Custody.SetUp(ctx, c.Caller(), f.Code("new"), true)
		done = "You have a new custodian key. Your previous shares can no longer be used: a security officer must make you a custodian again."
	case has:
		done, err = "Your custodian passphrase has been changed.", c.Member.Custody.Change(ctx, c.Caller(), "", f.Code("old"), f.Code("new"))
	default:
		err = c.Member.Custody.SetUp(ctx, c.Caller(), f.Code("new"), false)
	}
	if err != nil {
		return c.ShowAgain(f, "old", err, showAccount)
	}
	return c.Done("/account", done)
}

// CustodianView is what an account page tells of a person's shares.
type CustodianView struct {
	Custodian  bool
	Passphrase model.Custodian
	Cards      []custody.Card
	Shares     []heldShare
}

type heldShare struct {
	Label string
	Words string
	Lost  bool
}

// NewCustodianView returns the cards and shares of an account.
func NewCustodianView(s *state.State, account string) CustodianView {
	v := CustodianView{}
	v.Passphrase, v.Custodian = s.Custodians[account]
	for _, k := range v.Passphrase.Cards {
		v.Cards = append(v.Cards, custody.KnownCard(s, k.Point))
	}
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		if p, ok := s.Slots[label].Newest(); ok {
			if _, holds := p.Share(account); holds {
				v.Shares = append(v.Shares, heldShare{label, custodyWords(p), s.Holds(label, account, p) != nil})
			}
		}
	}
	return v
}
