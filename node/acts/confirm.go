package acts

import (
	"strings"
)

// Unconfirmed is the refusal of an action with consequences that the request must confirm first. Nothing was done.
type Unconfirmed struct{ Needs []Confirmation }

// A Confirmation is one consequence, and the request field that confirms it.
type Confirmation struct {
	Field string // the JSON name
	Text  string // a sentence without its full stop
}

func (u *Unconfirmed) Error() string {
	texts := make([]string, len(u.Needs))
	for i, n := range u.Needs {
		texts[i] = n.Text
	}
	return strings.Join(texts, ". ")
}

// Unless adds a confirmation that was not given.
func (u *Unconfirmed) Unless(given bool, field, text string) {
	if !given {
		u.Needs = append(u.Needs, Confirmation{field, text})
	}
}

// Refusal returns a refusal if a confirmation is missing, or nil.
func (u *Unconfirmed) Refusal() error {
	if len(u.Needs) == 0 {
		return nil
	}
	return Refusing(u)
}
