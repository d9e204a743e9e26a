package acts

import "errors"

// A Reason tells programs why an action was refused, where they can react to it.
type Reason string

// Reasons of refusals.
const (
	WrongCode  Reason = "wrong_code"  // the token has refused the authentication code; do not try it again
	CodeLocked Reason = "code_locked" // the token is locked
	SlotClosed Reason = "slot_closed" // the slot is not active on this node
	KeyExists  Reason = "key_exists"  // a key with this label or ID exists
)

type reasoned struct {
	error
	reason Reason
}

func (r reasoned) Unwrap() error { return r.error }

// Because adds a reason to a refusal.
func Because(reason Reason, err error) error { return reasoned{err, reason} }

// ReasonOf returns the reason of an error, or "".
func ReasonOf(err error) Reason {
	r, _ := errors.AsType[reasoned](err)
	return r.reason
}
