package webconf

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/internal/cards"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// Every page that needs a smart card has the same prompt: it waits for the card in a reader of this node, or shows the request for a
// reader on the holder's own machine.

const (
	cardForm = "card"

	// cardTimeout allows for entry on a PIN pad, twice for a hand-over.
	cardTimeout = 6 * time.Minute
)

// A cardPrompt is the part of a form in which the user presents a card.
type cardPrompt struct {
	Asked  *card.Asked // nil: the PIN is changed
	NewPIN bool
	Button string
	Path   string                  // of its page
	Back   string                  // where "Cancel" leads
	read   func(point []byte) bool // reports whether a card has answered already; may be nil

	HasReader, AtDesk bool
	Trouble           string // why the readers cannot be read
	Cards             []promptedCard
}

type promptedCard struct {
	cards.Inserted
	Value  string
	Chosen bool
}

// Why returns the reason why the card cannot be used, or "".
func (k promptedCard) Why() string {
	if k.Refusal == nil {
		return ""
	}
	return words.Sentence(k.Refusal.Error())
}

// DeskPath returns the page that shows the request for a reader on another machine.
func (p cardPrompt) DeskPath() string {
	if strings.Contains(p.Path, "?") {
		return p.Path + "&at=desk"
	}
	return p.Path + "?at=desk"
}

// Ready reports whether a card in a reader can be used.
func (p cardPrompt) Ready() bool {
	return slices.ContainsFunc(p.Cards, func(k promptedCard) bool { return k.Refusal == nil })
}

// Pads and Keyboard report whether a card that can be used takes its PIN on a pad, and whether one may need it from the form. Not every
// pad can change a PIN.
func (p cardPrompt) Pads() bool     { return p.has(true) }
func (p cardPrompt) Keyboard() bool { return p.has(false) || p.NewPIN && p.Pads() }

func (p cardPrompt) has(pad bool) bool {
	return slices.ContainsFunc(p.Cards, func(k promptedCard) bool { return k.Refusal == nil && k.PINPad == pad })
}

// hasReader reports whether the user can use a reader of this node. A PIN never passes through another node.
func (c *call) hasReader() bool { return c.m.Readers.Enabled() && c.via == nil }

// prompt completes a prompt with the cards that are in the readers now.
func (c *call) prompt(p cardPrompt, f *form) *cardPrompt {
	p.HasReader = c.hasReader()
	if p.AtDesk = !p.HasReader || c.QueryParam("at") == "desk" || f.Of(cardForm) != nil && f.secrets.Has("answer"); p.AtDesk {
		return &p
	}
	cards, err := c.m.Cards.Inserted(c.Request().Context(), c.actor, p.Asked)
	if err != nil {
		p.Trouble = words.Sentence(httperr.Classify(err).Message)
	}
	usable := 0
	for i, in := range cards {
		if p.read != nil && p.read(in.Known.Point) {
			cards[i].Refusal = errors.New("its holder has already been counted")
		} else if in.Refusal == nil {
			usable++
		}
	}
	before := f.Value("inserted")
	for _, in := range cards { // of several, or after a swap, none is preselected: a PIN for the wrong one would use up a try
		value := hex.EncodeToString(in.ID)
		p.Cards = append(p.Cards, promptedCard{in, value, in.Refusal == nil && (usable == 1 && before == "" || before == value)})
	}
	if f.Of(cardForm) != nil && !p.Keyboard() { // the card has gone, and its fields with it
		for i := range f.Errors {
			f.Errors[i].Field = ""
		}
	}
	return &p
}

// reloadUntilCard makes a page reload until its prompt has a card. A response to a form does not reload, so that its errors can be read.
func (p page) reloadUntilCard(prompt *cardPrompt) page {
	if prompt != nil && !prompt.AtDesk && !prompt.Ready() && !p.Failed() {
		p.Live, p.Refresh = true, pollSeconds
	}
	return p
}

func (c *call) readCardForm() *form {
	c.patience(cardTimeout)
	return c.readForm(cardForm, "answer", "pin", "new", "again")
}

// chosenCard returns the ID of the card that was chosen.
func (f *form) chosenCard() []byte {
	id, err := hex.DecodeString(f.text("inserted"))
	if err != nil || len(id) == 0 {
		f.fail("inserted", "Select a card.")
	}
	return id
}

// cardAnswer returns the pasted answer, or gets one from the chosen card. It records errors in the form.
func (c *call) cardAnswer(f *form, asked func() (card.Asked, error)) ([]byte, error) {
	a, err := asked()
	if err != nil {
		return nil, err
	}
	if f.secrets.Has("answer") || !c.hasReader() {
		if answer, err := card.ParseAnswer(f.code("answer")); err == nil && !answer.Answers(a) {
			f.fail("answer", "This answer is for another request: let the card answer the request that is shown now.")
		}
		return f.code("answer"), nil
	}
	point := f.chosenCard()
	if !f.ok() {
		return nil, nil
	}
	answer, err := c.m.Cards.Answer(c.Request().Context(), c.actor, a, point, f.code("pin"))
	if err != nil {
		return nil, f.blame(f.pinField(), err)
	}
	return []byte(answer), nil
}

// pinField returns the field for an error from the card.
func (f *form) pinField() string {
	if f.secrets.Has("pin") {
		return "pin"
	}
	return ""
}

// answerField returns the field for a refused answer.
func (f *form) answerField() string {
	if f.secrets.Has("answer") {
		return "answer"
	}
	return ""
}

// withCard handles a form with a prompt: take gets the answer and responds, and show renders the form again.
func (c *call) withCard(asked func() (card.Asked, error), show func(*call, *form) error, take func(answer []byte) error) error {
	return c.answerWith(c.readCardForm(), asked, show, take)
}

func (c *call) answerWith(f *form, asked func() (card.Asked, error), show func(*call, *form) error, take func(answer []byte) error) error {
	answer, err := c.cardAnswer(f, asked)
	if err != nil {
		return err
	}
	if !f.ok() {
		return show(c, f)
	}
	if err = take(answer); err == nil {
		return nil
	}
	if _, ended := asked(); ended != nil { // the answer was accepted, and a later step has failed
		return err
	}
	return c.again(f, f.answerField(), err, show)
}

// A cardStep is a page that is only a prompt.
type cardStep struct {
	Title, Nav, Guide string
	Text              string
	Items             []string
	Action            string // empty: the path of the prompt
	Prompt            *cardPrompt
}

func (s cardStep) page(f *form) page {
	s.Action = cmp.Or(s.Action, s.Prompt.Path)
	return page{Name: "cardstep", Title: s.Title, Nav: s.Nav, Guide: s.Guide, Form: f, Data: s}.reloadUntilCard(s.Prompt)
}
