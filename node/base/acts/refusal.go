package acts

import (
	"errors"
	"strings"
)

// A Reason tells programs why an action was refused, where they can react to it.
type Reason string

// Reasons of refusals.
const (
	WrongCode  Reason = "wrong_code"  // the token has refused the authentication code; do not try it again
	CodeLocked Reason = "code_locked" // the token is locked
	SlotClosed Reason = "slot_closed" // the slot is not active on this node
	KeyExists  Reason = "key_exists"  // a key with this label or ID exists

	KeyImported Reason = "key_imported" // the token already has the key to be imported, under this label
)

type reasonError struct {
	error
	reason Reason
}

func (r reasonError) Unwrap() error { return r.error }

// Because adds a reason to a refusal.
func Because(reason Reason, err error) error { return reasonError{err, reason} }

// ReasonOf returns the reason of an error, or "".
func ReasonOf(err error) Reason {
	r, _ := errors.AsType[reasonError](err)
	return r.reason
}

// Lasting is a refusal that only a person can end, so a program should not wait.
type Lasting struct{ Err error }

func (l Lasting) Error() string { return l.Err.Error() }
func (l Lasting) Unwrap() error { return l.Err }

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
