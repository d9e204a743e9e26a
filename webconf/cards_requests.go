package webconf

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/webconf/paths"
)

// This file has the steps in which a custodian's card answers: registration, consent to a spare, hand-over and activation.

const cardRequestsPath = "/cards/requests/"

func (c *call) redirectToCard(a card.Asked) error { return c.redirect(cardRequestsPath + a.ID()) }

func (c *call) cardRequest() (card.Asked, error) {
	return c.m.Custody.Cards.Request(c.actor, c.Param("id"))
}

func cardRequestPage(c *call) error { return showCardStep(c, nil) }

func showCardStep(c *call, f *form) error {
	a, err := c.cardRequest()
	if err != nil {
		return err
	}
	step, prompt := stepOf(a)
	if a.HandsOver() && c.m.Custody.Cards.NeedsApproval(c.actor, a) {
		step.Text = "The current holder enters the PIN of the card " + card.Check(a.Cards[0]) +
			", and keeps the card until the hand-over is approved. Both people then change the PIN."
		prompt.Button, prompt.NewPIN = "Request approval", false
	}
	step.Prompt = c.prompt(prompt, f)
	return c.show(step.page(f))
}

// stepOf returns the page of a request, and its prompt without the cards.
func stepOf(a card.Asked) (cardStep, cardPrompt) {
	s := cardStep{Nav: "/account", Guide: "smart-cards"}
	p := cardPrompt{Asked: &a, Path: cardRequestsPath + a.ID(), Back: "/account"}
	switch {
	case a.HandsOver():
		s.Title, s.Nav, s.Guide = "Hand the card over to "+a.NewHolder(), cardsPath, "custodians-and-cards#hand-a-card-over"
		s.Text = "The current holder enters the PIN of the card " + card.Check(a.Cards[0]) + ", and the new holder chooses another."
		p.Button, p.NewPIN, p.Back = "Hand over", true, cardsPath
	case a.Do == card.Register:
		s.Title, s.Text, p.Button = "Register your smart card", "Present the new card. Nothing on it is changed.", "Register card"
	case a.Spare != nil:
		s.Title, p.Button = "Confirm your spare card", "Register spare card"
		s.Text = "Now present a card that you have already registered. It gives your shares to the spare card " + card.Check(a.Spare) + ", which you can put away."
	default:
		s.Title, s.Nav, s.Text, s.Items = "Activate with your smart card", "/activate", "Your card gives your shares for these purposes only:", a.Purposes()
		p.Button, p.Back = "Give my shares", "/activate"
	}
	return s, p
}

func answerCardRequest(c *call) error {
	a, err := c.cardRequest()
	if err != nil {
		return err
	}
	if a.HandsOver() {
		return handOver(c, a)
	}
	ctx := c.Request().Context()
	return c.withCard(c.cardRequest, showCardStep, func(answer []byte) error {
		if a.Do == card.Give && a.Spare == nil {
			job, err := c.m.Custody.Activate(ctx, c.actor, custody.Activation{Answer: answer})
			if err != nil {
				return err
			}
			return c.redirect(paths.Job(job.ID))
		}
		added, err := c.m.Custody.Cards.Add(ctx, c.actor, answer)
		switch {
		case err != nil:
			return err
		case added.Next != nil:
			return c.redirectToCard(*added.Next)
		}
		return c.done("/account", "The card "+added.Card+" is registered. Write this check value on it.")
	})
}

// handOver records the new holder of a card, and only then changes its PIN: a hand-over that is refused leaves the card as it was.
func handOver(c *call, a card.Asked) error {
	ctx, f := c.Request().Context(), c.readCardForm()
	changes := !f.secrets.Has("answer") && !c.m.Custody.Cards.NeedsApproval(c.actor, a)
	if changes {
		f.checkNewPIN()
	}
	return c.answerWith(f, c.cardRequest, showCardStep, func(answer []byte) error {
		point, err := c.m.Custody.Cards.HandOver(ctx, c.actor, answer)
		if err != nil {
			return err
		}
		note := "The card has been handed over."
		if !changes {
			c.warn("Its PIN has not changed yet. Let both people change it now.")
		} else if _, err := c.m.Cards.ChangePIN(ctx, c.actor, point, f.code("pin"), f.code("new")); err != nil {
			c.warn(words.Sentence(httperr.Classify(err).Message) + " Choose “Change PIN” while both people are present.")
		} else {
			note = "The card has been handed over, and has its new PIN."
		}
		return c.done(paths.Card(card.Check(point)), note)
	})
}

// registerOwnCard asks for the password, so that a card cannot be added in an unattended session.
func registerOwnCard(c *call) error {
	f := c.readForm("cards", "password", "passphrase")
	if err := c.m.Accounts.Confirm(c.Request().Context(), c.actor, f.secret("password")); err != nil {
		return c.again(f, "password", err, showAccount)
	}
	a, err := c.m.Custody.Cards.Register(c.Request().Context(), c.actor, f.code("passphrase"))
	if err != nil {
		field := ""
		if f.secrets.Has("passphrase") {
			field = "passphrase"
		}
		return c.again(f, field, err, showAccount)
	}
	return c.redirectToCard(a)
}

func ownCardDialog(k cluster.Custodian) dialog {
	d := dialog{Title: "Register a smart card", Nav: "/account", Guide: "smart-cards", Action: "/account/cards",
		Button: "Continue", Fields: []input{ownPassword},
		Text: []string{"This card replaces your passphrase for new shares."}}
	if custody.NeedsPassphrase(k) {
		d.Fields = append(d.Fields, input{Name: "passphrase", Label: "Your custodian passphrase",
			Hint: "It still opens the shares that you have now.", Type: "password"})
	}
	if len(k.Cards) > 0 {
		d.Title, d.Text = "Register a spare card",
			[]string{"Have both cards ready: first the spare, then one that you have already registered. Together they count as one person."}
	}
	return d
}

// activateWithCard asks the user's card for the shares that nodes wait for.
func activateWithCard(c *call) error {
	f := c.readForm("open", "passphrase", codePrefix+"*")
	if slices.ContainsFunc(slices.Collect(maps.Keys(f.secrets)), func(field string) bool { return f.secret(field) != "" }) {
		f.fail("", "Nothing was activated. Send authentication codes and passphrases with “Activate slots”, and use your card before or after that.")
		return showActivate(c, f)
	}
	a, err := c.m.Custody.AskCard(c.Request().Context(), c.actor, custody.Activation{Requests: f.Values["request"]})
	if err != nil {
		return c.again(f, "", err, showActivate)
	}
	return c.redirectToCard(a)
}
