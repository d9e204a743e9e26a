package cardprompt

import (
	"cmp"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/node/slots/cards"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Every page that needs a smart card has the same prompt: it waits for the card in a reader of this node, or shows the request for a
// reader on the holder's own machine.

const (
	cardForm = "card"

	// cardTimeout allows for entry on a PIN pad, twice for a hand-over.
	cardTimeout = 6 * time.Minute
)

// A Prompt is the part of a form in which the user presents a card.
type Prompt struct {
	Asked  *card.Asked // the request that the card answers; nil if only its PIN is changed
	NewPIN bool        // the form also asks for a new PIN
	Button string
	Path   string                  // of its page
	Back   string                  // where "Cancel" leads
	read   func(point []byte) bool // reports whether a card has answered already; may be nil

	// Cancels says that "Cancel" sends the form instead, because the node keeps the answers of several cards until the request ends.
	Cancels bool

	// HasReader says that the user can use a reader of this node. AtDesk says that the page shows the request as text instead, which the
	// holder answers with "keyferry card answer" on another machine.
	HasReader, AtDesk bool
	Trouble           string // why the readers cannot be read
	Cards             []Card
}

// A Card is a smart card in one of the node's readers.
type Card struct {
	cards.Inserted
	Value  string
	Chosen bool
}

// Why returns the reason why the card cannot be used, or "".
func (k Card) Why() string {
	if k.Refusal == nil {
		return ""
	}
	return words.Sentence(k.Refusal.Error())
}

// DeskPath returns the page that shows the request for a reader on another machine.
func (p Prompt) DeskPath() string { return p.pathAt(desk) }

// ReaderPath returns the page that waits for the card in a reader of this node.
func (p Prompt) ReaderPath() string { return p.pathAt(onNode) }

func (p Prompt) pathAt(place string) string {
	if strings.Contains(p.Path, "?") {
		return p.Path + "&at=" + place
	}
	return p.Path + "?at=" + place
}

// Purpose says what the cards open with a request for a backup key, or returns "" for another request.
func (p Prompt) Purpose() string {
	if p.Asked == nil {
		return ""
	}

	var list []string
	domains, files := p.Asked.Opens()
	for _, slot := range domains {
		list = append(list, "the key domain of slot "+slot+" on "+p.Asked.Node)
	}
	for _, b := range files {
		list = append(list, "the keys in the backup that "+b.Node+" created on "+b.Created.UTC().Format("2006-01-02 15:04 UTC"))
	}
	return words.And(list)
}

// Ready reports whether a card in a reader can be used.
func (p Prompt) Ready() bool {
	return slices.ContainsFunc(p.Cards, func(k Card) bool { return k.Refusal == nil })
}

// Pads and Keyboard report whether a card that can be used takes its PIN on a pad, and whether one may need it from the form. Not every
// pad can change a PIN.
func (p Prompt) Pads() bool     { return p.has(true) }
func (p Prompt) Keyboard() bool { return p.has(false) || (p.NewPIN && p.Pads()) }

func (p Prompt) has(pad bool) bool {
	return slices.ContainsFunc(p.Cards, func(k Card) bool { return k.Refusal == nil && k.PINPad == pad })
}

// hasReader reports whether the user can use a reader of this node. A PIN never passes through another node.
func hasReader(c *base.Call) bool { return c.Member.Readers.Enabled() && c.Via == nil }

// Complete completes a prompt with the cards that are in the readers now.
func Complete(c *base.Call, p Prompt, f *base.Form) *Prompt {
	p.HasReader = hasReader(c)
	// Show the request as text if there is no reader, if the user has asked for that, or if the form came with a pasted answer.
	if p.AtDesk = !p.HasReader || (p.Asked != nil && prefersDesk(c)) || (f.Of(cardForm) != nil && f.HasSecret("answer")); p.AtDesk {
		return &p
	}

	cards, err := c.Member.Cards.Inserted(c.Request().Context(), c.Actor, p.Asked)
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
	// The card that was chosen before stays selected. Otherwise a card is preselected only if it is the only usable one and no other was
	// chosen, because a PIN for the wrong card would use up a try.
	for _, in := range cards {
		value := hex.EncodeToString(in.ID)
		p.Cards = append(p.Cards, Card{in, value, in.Refusal == nil && ((usable == 1 && before == "") || before == value)})
	}

	if f.Of(cardForm) != nil && !p.Keyboard() { // the card has gone, and its fields with it
		for i := range f.Errors {
			f.Errors[i].Field = ""
		}
	}
	return &p
}

// ReloadUntilCard makes a page reload until its prompt has a card. A response to a form does not reload, so that its errors can be read.
func ReloadUntilCard(p base.Page, prompt *Prompt) base.Page {
	if prompt != nil && !prompt.AtDesk && !prompt.Ready() && !p.Failed() {
		p.Live = true
		p.Refresh = base.PollSeconds
	}
	return p
}

// ReadForm reads the form of a prompt, and allows the request the time that a card takes.
func ReadForm(c *base.Call) *base.Form {
	c.ExtendDeadline(cardTimeout)
	return c.ReadForm(cardForm, "answer", "pin", "new", "again")
}

// ChosenCard returns the ID of the card that was chosen.
func ChosenCard(f *base.Form) []byte {
	id, err := hex.DecodeString(f.Text("inserted"))
	if err != nil || len(id) == 0 {
		f.Fail("inserted", "Select a card.")
	}
	return id
}

// cardAnswer returns the pasted answer, or gets one from the chosen card. It records errors in the form.
func cardAnswer(c *base.Call, f *base.Form, asked func() (card.Asked, error)) ([]byte, error) {
	a, err := asked()
	if err != nil {
		return nil, err
	}

	if f.HasSecret("answer") || !hasReader(c) {
		if answer, err := card.ParseAnswer(f.Code("answer")); err == nil && !answer.Answers(a) {
			f.Fail("answer", "This answer is for another request: let the card answer the request that is shown now.")
		}
		return f.Code("answer"), nil
	}

	point := ChosenCard(f)
	if !f.OK() {
		return nil, nil
	}

	answer, err := c.Member.Cards.Answer(c.Request().Context(), c.Caller(), a, point, f.Code("pin"))
	if err != nil {
		return nil, f.Blame(PINField(f), err)
	}
	return []byte(answer), nil
}

// PINField returns the field for an error from the card.
func PINField(f *base.Form) string {
	if f.HasSecret("pin") {
		return "pin"
	}
	return ""
}

// answerField returns the field for a refused answer.
func answerField(f *base.Form) string {
	if f.HasSecret("answer") {
		return "answer"
	}
	return ""
}

// Handle handles a form with a prompt. asked returns the open request, or an error once it has ended. take receives the card's answer, and
// writes the response. show renders the form again after an error.
func Handle(c *base.Call, asked func() (card.Asked, error), show func(*base.Call, *base.Form) error, take func(answer []byte) error) error {
	return AnswerWith(c, ReadForm(c), asked, show, take)
}

// AnswerWith is Handle for a form that has been read already.
func AnswerWith(c *base.Call, f *base.Form, asked func() (card.Asked, error), show func(*base.Call, *base.Form) error, take func(answer []byte) error) error {
	answer, err := cardAnswer(c, f, asked)
	if err != nil {
		return err
	}
	if !f.OK() {
		return show(c, f)
	}
	if err = take(answer); err == nil {
		return nil
	}
	if _, ended := asked(); ended != nil { // the answer was accepted, and a later step has failed
		return err
	}
	return c.ShowAgain(f, answerField(f), err, show)
}

// A Step is a page that is only a prompt.
type Step struct {
	Title, Nav, Guide string
	Text              string
	Items             []string
	Action            string // empty: the path of the prompt
	Prompt            *Prompt
}

// Page returns the step as a page, with the values of f.
func (s Step) Page(f *base.Form) base.Page {
	s.Action = cmp.Or(s.Action, s.Prompt.Path)
	return ReloadUntilCard(base.Page{Name: "cardstep", Title: s.Title, Nav: s.Nav, Guide: s.Guide, Form: f, Data: s}, s.Prompt)
}
