package hsm

import (
	"errors"
	"fmt"
	"strings"
)

// Code is the kind of a failure. The numbers cross the pipe between parent and child; a number that
// is no longer used stays reserved.
type Code int

// The kinds of failure.
const (
	Internal        Code = 1  // a defect in this program
	Device          Code = 2  // the module answered with a code that has no kind of its own
	Down            Code = 3  // the child is not running
	Timeout         Code = 4  // the module did not answer in time; the child was ended. What was asked may have been done
	NoToken         Code = 5  // no token with that serial number
	NoKey           Code = 6  // no such object
	Stale           Code = 7  // the reference is from before a restart
	WrongCode       Code = 8  // the token refused the code
	CodeLocked      Code = 9  // too many wrong codes: the token takes none any more
	CodeLength      Code = 10 // the token allows no code of that length
	CodeNotSet      Code = 11 // the token has no user code yet
	NotLoggedIn     Code = 12 // nobody opened the token
	NotExtractable  Code = 13 // CKA_EXTRACTABLE is false
	Unsupported     Code = 14 // the module cannot do this
	BadInput        Code = 15 // refused before the module was asked
	BadWrapped      Code = 16 // a wrapped key does not open, or opens to another key than promised
	NotProved       Code = 17 // the imported key did not prove itself; it was removed
	NoFreeSlot      Code = 18 // no slot where a token could be initialized
	NoPublicKey     Code = 19 // no public key to be had for a private key
	ModuleNotLoaded Code = 20 // the library cannot be loaded or initialized
	InDoubt         Code = 21 // it is not certain which key an object is; see UnverifiedReason
	NotUnique       Code = 22 // several tokens have that address
	TooFew          Code = 23 // fewer shares than open the backup key
	WrongHolder     Code = 24 // a share of the backup key is for another card or recovery code
	CodeForm        Code = 25 // codes of this HSM have another form, so this one was not tried

	WrongManagementKey Code = 26 // a PIV card was not written to
	MaybeWritten       Code = 27 // a write to a PIV card has begun, and its result is not known

	BadCiphertext Code = 28 // it was not encrypted for this key and mechanism

	NoDomainKey Code = 29 // the token has not joined the domain, or has lost its key
	Unprotected Code = 30 // a user could take a key out of the domain
	Unmarked    Code = 31 // the token has the key of the domain, but its security officer has not marked it

	DiskFull Code = 32 // the module was not asked, because a failed write could destroy a token or key

	NoWrappingKey Code = 33 // the token lacks the owner's wrapping key, or has another with its name
	Occupied      Code = 34 // the blob of a key fixes its place, which is taken
	NoCapability  Code = 35 // the device forbids it to this login or wrapping key
)

var codeTexts = map[Code]string{
	Internal:        "internal error",
	Device:          "the PKCS#11 module refused",
	Down:            "the PKCS#11 module is not running",
	Timeout:         "the PKCS#11 module did not answer in time and was restarted; what was asked for may or may not have been done",
	NoToken:         "there is no such token",
	NoKey:           "there is no such object on the token",
	Stale:           "the PKCS#11 module was restarted meanwhile; try again",
	WrongCode:       "the authentication code is wrong; it was tried once",
	CodeLocked:      "the token is locked after too many wrong authentication codes",
	CodeLength:      "the token does not allow a code of that length",
	CodeNotSet:      "the token has no authentication code yet",
	NotLoggedIn:     "the slot is not activated",
	NotExtractable:  "the key was created as not extractable, so Keyferry cannot copy it",
	Unsupported:     "the PKCS#11 module cannot do this",
	BadInput:        "invalid request",
	BadWrapped:      "the wrapped key cannot be opened",
	NotProved:       "the imported key failed its proof and was removed",
	NoFreeSlot:      "the module has no free slot for a new token",
	NoPublicKey:     "the public key is not on the token",
	ModuleNotLoaded: "the PKCS#11 module cannot be loaded",
	InDoubt:         "nothing was changed, because it is not certain which key this is",
	NotUnique:       "the token cannot be told from another",
	CodeForm:        "the authentication code cannot be right, so it was not tried",
	TooFew:          "the backup key needs more shares",
	WrongHolder:     "it is for another card or recovery code",

	WrongManagementKey: "the management key is wrong",
	MaybeWritten:       "it may have been overwritten",

	BadCiphertext: "the ciphertext cannot be decrypted",

	NoDomainKey: "the token has not joined that key domain, or has lost its key",
	Unprotected: "the token does not keep keys in a domain",
	Unmarked:    "its domain key is not marked as trusted",

	DiskFull: "the disk with the tokens is full, so a login or change could destroy keys",

	NoWrappingKey: "the device does not have the wrapping key",
	Occupied:      "another key has its number on the device",
	NoCapability:  "a capability is missing",
}

func (c Code) String() string {
	if t, ok := codeTexts[c]; ok {
		return t
	}
	return fmt.Sprintf("error %d", int(c))
}

// Error is a failure of an operation on a module. Two errors are errors.Is-equal when their codes are:
// errors.Is(err, hsm.WrongCode) asks for the kind.
type Error struct {
	Code   Code
	Object string // what it concerns: "token 1a2b…", "key \"ca\" (ID 01)"
	Detail string // more, for people
	RV     uint   // CK_RV where the module gave one
	Call   string // the PKCS#11 function that has failed, if it is known
	Advice string // the likely cause on this device and the way out, as sentences without the last full stop

	Attribute string // which attribute the module refuses or does not keep, and why Keyferry needs it; in the form of Advice

	fatal FatalCall // with Down, if the child has reported one
}

func (e *Error) Error() string {
	var b strings.Builder
	if e.Object != "" {
		b.WriteString(e.Object + ": ")
	}
	b.WriteString(e.Code.String())
	if e.Detail != "" {
		b.WriteString(": " + e.Detail)
	}
	if e.RV != 0 && e.Call != "" {
		fmt.Fprintf(&b, " (CKR 0x%X from %s)", e.RV, e.Call)
	} else if e.RV != 0 {
		fmt.Fprintf(&b, " (CKR 0x%X)", e.RV)
	}
	if e.Attribute != "" {
		b.WriteString(". " + e.Attribute)
	}
	if e.Advice != "" {
		b.WriteString(". " + e.Advice)
	}
	return b.String()
}

// Error makes a Code usable as the target of errors.Is.
func (c Code) Error() string { return c.String() }

// Is compares kinds.
func (e *Error) Is(target error) bool {
	switch t := target.(type) {
	case Code:
		return t == e.Code
	case *Error:
		return t.Code == e.Code
	}
	return false
}

// CodeOf returns the kind of err, Internal when it is none of ours, and 0 for nil.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return Internal
}

// Transient reports whether a CK_RV is that of an HSM that is full, absent or logged out.
func Transient(rv uint) bool {
	return rv == 0x02 || rv == 0x31 || // CKR_HOST_MEMORY, CKR_DEVICE_MEMORY
		rv == 0x32 || rv == 0xE0 || // CKR_DEVICE_REMOVED, CKR_TOKEN_NOT_PRESENT
		rv == 0xB0 || rv == 0xB1 || rv == 0xB3 || // CKR_SESSION_CLOSED, CKR_SESSION_COUNT, CKR_SESSION_HANDLE_INVALID
		rv == 0x101 // CKR_USER_NOT_LOGGED_IN
}
