package p11client

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Code classifies a failure. Failures that the signing API also has use the same code.
type Code string

// Refusals. Another node would decide the same.
const (
	Invalid       Code = "invalid"        // the request is malformed, or does not fit the key
	UnknownClient Code = "unknown_client" // never enrolled, or revoked
	Expired       Code = "expired"
	Suspended     Code = "suspended" // the client is closed
	WrongPIN      Code = "wrong_pin"
	RightDenied   Code = "right_denied" // the client lacks the right
	KeyDenied     Code = "key_denied"   // the key is not among those of the client
	UseDenied     Code = "use_denied"   // the key's purpose, or a policy, forbids it
	KeyUnusable   Code = "key_unusable" // the key's attributes forbid it
	BadCiphertext Code = "bad_ciphertext"
	Conflict      Code = "conflict" // another key has the name
)

// Failures of one node, which has changed nothing. Another node may succeed.
const (
	NoKey       Code = "no_key"
	SlotClosed  Code = "slot_closed"
	Busy        Code = "busy"
	Throttled   Code = "throttled"
	NotMember   Code = "not_member"
	Unsupported Code = "unsupported" // by its HSM, or by its version of Keyferry
	Unavailable Code = "unavailable"
)

// Incomplete means that a change was started and is not confirmed. It must not be repeated on another node.
const Incomplete Code = "incomplete"

// Local reports whether another node may succeed.
func (c Code) Local() bool {
	return slices.Contains([]Code{NoKey, SlotClosed, Busy, Throttled, NotMember, Unsupported, Unavailable}, c)
}

// An Error is a node's answer to a request that it did not carry out.
type Error struct {
	Code    Code          `cbor:"1,keyasint"`
	Message string        `cbor:"2,keyasint"`
	Retry   time.Duration `cbor:"3,keyasint,omitempty"` // how long to wait before retrying on this node

	Lasting bool `cbor:"4,keyasint,omitempty"` // the node will fail in this way until a person acts
	NoCurve bool `cbor:"5,keyasint,omitempty"` // with Unsupported: the HSM creates EC keys, but not on the requested curve

	KeepsUsage bool `cbor:"6,keyasint,omitempty"` // with Unsupported: the key has a usage that was to be taken from it
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// LacksCurve reports whether an EC key was not created because of its curve.
func LacksCurve(err error) bool { return err != nil && asError(err).NoCurve }

// KeepsUsage reports whether a node has found a usage that it cannot take from a key.
func KeepsUsage(err error) bool { return err != nil && asError(err).KeepsUsage }

// CodeOf returns the code of an error: empty for nil, and Unavailable for an error that did not come from a node.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	return asError(err).Code
}

func asError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{Code: Unavailable, Message: err.Error()}
}
