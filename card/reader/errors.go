package reader

import (
	"errors"
	"fmt"

	"github.com/miekg/pkcs11"
)

// A Code says why a card could not be used.
type Code string

// The codes.
const (
	NoModule    Code = "no-module"     // the PKCS#11 library is not configured, is missing or does not start
	NoService   Code = "no-service"    // pcscd does not run, or refuses this user
	Shared      Code = "shared"        // the readers may hold the token of a slot
	Busy        Code = "busy"          // other operations have the readers
	Hangs       Code = "hangs"         // the reader did not answer in time
	NoCard      Code = "no-card"       // the card is in no reader
	Ambiguous   Code = "ambiguous"     // several cards have the key
	Removed     Code = "removed"       // the card was pulled out or replaced
	BadPIN      Code = "bad-pin"       // the card takes no PIN of that length or form
	WrongPIN    Code = "wrong-pin"     // the card has counted a wrong try
	LastTry     Code = "last-try"      // no PIN was tried, because only one try is left
	Locked      Code = "locked"        // no try is left
	NoPIN       Code = "no-pin"        // the card has no PIN yet
	Canceled    Code = "canceled"      // at the PIN pad
	NoPadChange Code = "no-pad-change" // the library cannot change the PIN at the pad, but takes both PINs from the caller
	Uncertain   Code = "uncertain"     // a change of the PIN was interrupted, so either PIN may be valid
	Unfit       Code = "unfit"         // the key cannot protect shares
	Failed      Code = "failed"        // anything else
)

// An Error is a failure with a message for users, at a terminal or on a page.
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"message"`

	cause error
}

// Errorf formats an Error as fmt.Errorf does.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{code, err.Error(), err}
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.cause }

// CodeOf returns the code of an Error, Failed for other errors, and "" for nil.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	if err != nil {
		return Failed
	}
	return ""
}

func (c Card) explainError(err error) error {
	code, ok := errors.AsType[pkcs11.Error](err)
	if _, explained := errors.AsType[*Error](err); explained || !ok {
		return err
	}

	name := "card " + c.Name()
	switch code {
	case pkcs11.CKR_PIN_INCORRECT:
		return Errorf(WrongPIN, "wrong PIN for %s. %s", name, c.Tries.afterWrongPIN())
	case pkcs11.CKR_PIN_LOCKED:
		return Errorf(Locked, "the PIN of %s is locked: %s", name, unblock)
	case pkcs11.CKR_PIN_LEN_RANGE, pkcs11.CKR_PIN_INVALID:
		return Errorf(BadPIN, "%s does not accept a PIN of that length or form", name)
	case pkcs11.CKR_FUNCTION_CANCELED:
		return Errorf(Canceled, "the entry of the PIN for %s was canceled at the reader, or took too long", name)
	case pkcs11.CKR_TOKEN_NOT_PRESENT, pkcs11.CKR_DEVICE_REMOVED, pkcs11.CKR_TOKEN_NOT_RECOGNIZED, pkcs11.CKR_SESSION_HANDLE_INVALID, pkcs11.CKR_DEVICE_ERROR:
		return c.removed(err)
	}

	return Errorf(Failed, "%s: %w", name, err)
}

func (c Card) removed(cause error) *Error {
	return &Error{Removed, fmt.Sprintf("card %s was removed, or does not answer: insert it and try again", c.Name()), cause}
}

func (c Card) swapped() *Error {
	return Errorf(Removed, "no PIN was tried: card %s was removed, or another one is in its reader", c.Name())
}

// Interrupted returns the error for a change of the PIN whose result is unknown. The advice is safe because a change begins with a
// login, which restores all tries.
func (c Card) Interrupted() *Error {
	return Errorf(Uncertain, "the change was interrupted, so card %s has either its old PIN or the new one. "+
		"Keep both, insert the card again, and try the new PIN once. If it is wrong, the old one is still valid (the last try is never used)", c.Name())
}

// Unanswered returns the error for a card that does not answer in time when its key is used.
func (c Card) Unanswered() *Error {
	return Errorf(Hangs, "card %s does not answer. %s. Otherwise remove the card and insert it again, or reconnect the reader", c.Name(), touchAdvice)
}
