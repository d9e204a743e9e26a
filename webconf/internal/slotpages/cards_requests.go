package slotpages

import (
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

func findCardRequest(c *base.Call) (card.Asked, error) {
	return c.Member.Custody.Cards.Request(c.Actor, c.Param("id"))
}

func cardRequestPage(c *base.Call) error { return showCardStep(c, nil) }

func showCardStep(c *base.Call, f *base.Form) error {
	a, err := findCardRequest(c)
	if err != nil {
		return err
	}
	step, prompt := CardStepOf(a)
	if a.HandsOver() && c.Member.Custody.Cards.NeedsApproval(c.Actor, a) {
		step.Text = "The current holder enters the PIN of the card " + card.Check(a.Cards[0]) +
			", and keeps the card until the hand-over is approved. Both people then change the PIN."
		prompt.Button = "Request approval"
		prompt.NewPIN = false
	}
	step.Prompt = cardprompt.Complete(c, prompt, f)
	return c.Show(step.Page(f))
}

// CardStepOf returns the page of a request, and its prompt without the cards.
func CardStepOf(a card.Asked) (cardprompt.Step, cardprompt.Prompt) {
	s := cardprompt.Step{Nav: "/account", Guide: "smart-cards"}
	p := cardprompt.Prompt{Asked: &a, Path: cardprompt.RequestsPath + a.ID(), Back: "/account"}
	switch {
	case a.HandsOver():
		s.Title = "Hand the card over to " + a.NewHolder()
		s.Nav = base.CardsPath
		s.Guide = "custodians-and-cards#hand-a-card-over"
		s.Text = "The current holder enters the PIN of the card " + card.Check(a.Cards[0]) + ", and the new holder chooses another."
		if further := a.FurtherCard(); further != "" {
			s.Text = further + " " + s.Text
		}
		p.Button = "Hand over"
		p.NewPIN = true
		p.Back = base.CardsPath
	case a.Do == card.Register:
		s.Title = "Register your smart card"
		s.Text = "Present the new card. Nothing on it is changed."
		p.Button = "Register card"
	case a.Spare != nil:
		s.Title = "Confirm your spare card"
		p.Button = "Register spare card"
		s.Text = "Now present a card that you have already registered. It gives your shares to the spare card " + card.Check(a.Spare) + ", which you can put away."
	default:
		s.Title = "Activate with your smart card"
		s.Nav = paths.Slots
		s.Text = "Your card gives your shares for these purposes only:"
		s.Items = a.Purposes()
		p.Button = "Give my shares"
		p.Back = paths.Activation
	}

	return s, p
}

func answerCardRequest(c *base.Call) error {
	a, err := findCardRequest(c)
	if err != nil {
		return err
	}
	if a.HandsOver() {
		return handOver(c, a)
	}

	ctx := c.Request().Context()
	asked := func() (card.Asked, error) { return findCardRequest(c) }
	return cardprompt.Handle(c, asked, showCardStep, func(answer []byte) error {
		if a.Do == card.Give && a.Spare == nil {
			job, err := c.Member.Custody.Activate(ctx, c.Caller(), custody.Activation{Answer: answer})
			if err != nil {
				return err
			}
			return c.SeeOther(paths.Job(job.ID))
		}

		added, err := c.Member.Custody.Cards.Add(ctx, c.Caller(), answer)
		switch {
		case err != nil:
			return err
		case added.Next != nil:
			return cardprompt.Redirect(c, *added.Next)
		}
		return c.Done("/account", "The card "+added.Card+" is registered. Write this check value on it.")
	})
}

// handOver records the new holder of a card, and only then changes its PIN: a hand-over that is refused leaves the card as it was.
func handOver(c *base.Call, a card.Asked) error {
	ctx := c.Request().Context()
	f := cardprompt.ReadForm(c)
	// The PIN is changed in this request only if the card is in a reader of this node, and the hand-over needs no approval.
	changes := !f.HasSecret("answer") && !c.Member.Custody.Cards.NeedsApproval(c.Actor, a)
	if changes {
		checkNewPIN(f)
	}

	asked := func() (card.Asked, error) { return findCardRequest(c) }
	return cardprompt.AnswerWith(c, f, asked, showCardStep, func(answer []byte) error {
		point, err := c.Member.Custody.Cards.HandOver(ctx, c.Caller(), answer)
		if err != nil {
			return err
		}
		note := "The card has been handed over."
		if !changes {
			c.Warn("Its PIN has not changed yet. Let both people change it now.")
		} else if _, err := c.Member.Cards.ChangePIN(ctx, c.Caller(), point, f.Code("pin"), f.Code("new")); err != nil {
			c.Warn(words.Sentence(httperr.Classify(err).Message) + " Choose “Change PIN” while both people are present.")
		} else {
			note = "The card has been handed over, and has its new PIN."
		}
		return c.Done(paths.Card(card.Check(point)), note)
	})
}

// activateWithCard asks the user's card for the shares that nodes wait for.
func activateWithCard(c *base.Call) error {
	f := c.ReadForm("open", "passphrase", CodePrefix+"*")
	if slices.ContainsFunc(f.SecretFields(), func(field string) bool { return f.Secret(field) != "" }) {
		f.Fail("", "Nothing was activated. Send authentication codes and passphrases with “Activate slots”, and use your card before or after that.")
		return showActivate(c, f)
	}
	a, err := c.Member.Custody.AskCard(c.Request().Context(), c.Caller(), custody.Activation{Requests: f.Values["request"]})
	if err != nil {
		return c.ShowAgain(f, "", err, showActivate)
	}
	return cardprompt.Redirect(c, a)
}
