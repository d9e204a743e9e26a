// Package tokens holds the rules common to all tokens of a node: valid codes, and the transport keys that receive packages.
package tokens

import (
	"errors"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/weak"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Limits of authentication codes.
const (
	MinManual    = 8  // characters of a code that users choose
	MaxGenerated = 30 // characters of 5 bits: 150 bits; libp11 (to 0.4.12) reads no more than 31 from a pin-source
	MinGenerated = 26 // 130 bits: a token that takes fewer characters gets no generated code
)

// CheckCode validates a code that a user chose, before any token sees it.
func CheckCode(code []byte, minCode, maxCode int) error {
	if err := CheckRestoredCode(code, minCode, maxCode); err != nil {
		return err
	}

	if why := weak.Reason(string(code)); why != "" {
		return acts.Refuse("the authentication code is easy to guess, because it %s. Use several unrelated words, or a password manager", why)
	}
	return nil
}

// CheckRestoredCode is CheckCode for a token that replaces a lost one. Programs may have its code already, so it may be easy to guess.
func CheckRestoredCode(code []byte, minCode, maxCode int) error {
	if n := utf8.RuneCount(code); n < MinManual && utf8.Valid(code) {
		return acts.Refuse("the authentication code has %d characters; it needs at least %d", n, MinManual)
	}
	return CheckGivenCode(code, minCode, maxCode)
}

// CheckGivenCode is CheckCode for a code that programs use already, so that it may be short or easy to guess.
func CheckGivenCode(code []byte, minCode, maxCode int) error {
	if len(code) == 0 {
		return acts.Refuse("enter the authentication code that the programs of the slot use")
	}
	if !utf8.Valid(code) {
		return acts.Refuse("the authentication code is not valid UTF-8")
	}

	for _, r := range string(code) {
		if unicode.IsControl(r) {
			return acts.Refuse("the authentication code contains a control character")
		}
	}

	if n := len(code); n < minCode || (maxCode > 0 && n > maxCode) {
		return acts.Refuse("the authentication code has %d bytes; this token accepts %d to %d", n, minCode, maxCode)
	}
	return nil
}

// NewCode generates a code for a token with the given limits.
func NewCode(minCode, maxCode int) ([]byte, error) {
	n, err := CodeSize(minCode, maxCode)
	if err != nil {
		return nil, err
	}
	return acts.NewCode(n), nil
}

// CodeSize returns the length of a generated code for a token with the given limits.
func CodeSize(minCode, maxCode int) (int, error) {
	n := MaxGenerated
	if maxCode > 0 {
		n = min(n, maxCode)
	}
	if n = max(n, minCode); n < MinGenerated {
		return 0, acts.Refuse("this token accepts at most %d characters, which is too short for a generated code: "+
			"use manual mode, or stored mode for a token that has a code", maxCode)
	}
	return n, nil
}

// Refused reports whether an error means that a code is wrong, or that the token takes none: it is locked, or was initialized again.
func Refused(err error) bool {
	return errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked) || errors.Is(err, hsm.CodeNotSet)
}

// Interrupted reports whether a token gave no answer because its module exited or hangs. The call may be retried.
func Interrupted(err error) bool {
	return errors.Is(err, hsm.Down) || errors.Is(err, hsm.Stale) || errors.Is(err, hsm.Timeout)
}

// JustNow returns the time of entry to assume for a code that has just arrived.
func JustNow() time.Time { return time.Now().Add(-hsm.Recent) }
