package hsm

import "fmt"

// A UnverifiedReason is the reason why the identity of a key on a token is unverified. Nothing irreversible is done to such a key.
type UnverifiedReason struct {
	Code   UnverifiedCode
	Detail string // the module's error, if that helps
}

// UnverifiedCode is the kind of an UnverifiedReason. Nodes exchange the numbers, so one that is no longer used stays reserved.
type UnverifiedCode int

// The kinds of reasons; 0 is none.
const (
	UnverifiedPublic UnverifiedCode = 1 // no public key on the token matches the private key
	UnverifiedUnable UnverifiedCode = 2 // the key allows no operation that could verify it
	UnverifiedAsks   UnverifiedCode = 3 // the key asks for its code at each use
	UnverifiedFailed UnverifiedCode = 4 // the module failed; it is tried again
	UnverifiedLater  UnverifiedCode = 5 // verification is pending, because there are many keys
	UnverifiedNames  UnverifiedCode = 6 // only its names identify it; on its own token that is enough
	UnverifiedTwins  UnverifiedCode = 7 // the same, and another key of the token has the same names
)

const useTools = "; only the tools of your HSM can change it"

var unverifiedTexts = map[UnverifiedCode]string{
	UnverifiedPublic: "no public key on its token belongs to it: put its public key or its certificate there",
	UnverifiedUnable: "it may neither sign nor agree on secrets, so it cannot prove which public key belongs to it" + useTools,
	UnverifiedAsks:   "it asks for its authentication code at each use (CKA_ALWAYS_AUTHENTICATE), so it cannot prove which public key belongs to it" + useTools,
	UnverifiedFailed: "its HSM failed when the key was to prove which public key belongs to it; it is tried again",
	UnverifiedLater:  "it has not proved yet which public key belongs to it, because its token has many keys; wait a minute",
	UnverifiedNames:  "only its ID and label tell which key it is, and another node may have another key with the same ones: remove it on each node",
	UnverifiedTwins:  "other keys of its token have the same ID and label, and nothing else tells them apart: give them different labels with the tools of your HSM",
}

// String describes the reason and its remedy. It is empty if the key is verified.
func (r UnverifiedReason) String() string {
	if r.Code == 0 {
		return ""
	}
	text, ok := unverifiedTexts[r.Code]
	if !ok {
		text = fmt.Sprintf("it is not certain which key this is (%d)", r.Code)
	}
	if r.Detail != "" {
		text += " (" + r.Detail + ")"
	}
	return text
}
