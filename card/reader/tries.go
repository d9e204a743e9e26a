package reader

import (
	"strconv"

	"github.com/miekg/pkcs11"
)

// Tries is a card's report on the remaining tries of its PIN. PKCS#11 has only flags for that, and no number.
type Tries string

// The values of Tries.
const (
	TriesNotLow Tries = "not-low" // no warning, which need not mean all: OpenSC warns of a PIV card only at its last try
	TriesFewer  Tries = "fewer"   // a wrong PIN was entered since the last correct one
	TriesLast   Tries = "last"
	TriesNone   Tries = "none"
)

// String completes "Tries left:".
func (t Tries) String() string {
	switch t {
	case TriesNotLow:
		return "not reported as low"
	case TriesFewer:
		return "fewer, after a wrong PIN"
	case TriesLast:
		return "one"
	case TriesNone:
		return "none"
	}
	return "unknown"
}

// TriesLeft completes "Tries left:" with all that is known.
func (c Card) TriesLeft() string {
	if c.Software {
		return "not counted"
	}
	if c.Count > 0 {
		return strconv.Itoa(c.Count)
	}
	return c.Tries.String()
}

func triesOf(flags uint) Tries {
	switch {
	case flags&pkcs11.CKF_USER_PIN_LOCKED != 0:
		return TriesNone
	case flags&pkcs11.CKF_USER_PIN_FINAL_TRY != 0:
		return TriesLast
	case flags&pkcs11.CKF_USER_PIN_COUNT_LOW != 0:
		return TriesFewer
	}
	return TriesNotLow
}

const (
	unblock = "unblock it with the tool of the card's manufacturer"
	restore = "enter the correct PIN once with the tool of the card's manufacturer"
)

func (t Tries) afterWrongPIN() string {
	switch t {
	case TriesLast:
		return "One try is left, which Keyferry never uses: " + restore
	case TriesNone:
		return "The PIN is now locked: " + unblock
	}
	return "Too many wrong PINs lock it, and most cards allow three in a row"
}

// pinRefusal returns why no PIN may be tried. The last try is never used: only the holder can know that a PIN is right.
func pinRefusal(flags uint) (code Code, why string) {
	switch tries := triesOf(flags); {
	case tries == TriesNone:
		return Locked, "its PIN is locked: " + unblock
	case tries == TriesLast:
		return LastTry, "it allows only one more try of its PIN: " + restore
	case flags&pkcs11.CKF_USER_PIN_INITIALIZED == 0:
		return NoPIN, "it has no PIN yet: set one with the tool of the card's manufacturer"
	}
	return "", ""
}
