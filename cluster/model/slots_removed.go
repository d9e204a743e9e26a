package model

import (
	"slices"
	"strconv"
	"time"
)

// RemovedParts holds a slot's records of the tokens that have left it.
type RemovedParts struct {
	Tokens []RemovedToken        `json:"tokens,omitempty"` // in the order in which they left
	Keys   map[string]RemovedKey `json:"keys,omitempty"`   // by fingerprint: their keys that no token of the slot has
}

// IsZero reports whether nothing is remembered.
func (r RemovedParts) IsZero() bool { return len(r.Tokens) == 0 && len(r.Keys) == 0 }

// A RemovedToken is a token that has left its slot.
type RemovedToken struct {
	Node    string    `json:"node"`
	Module  string    `json:"module"`
	Serial  string    `json:"serial"` // empty once the token was initialized again
	Mode    string    `json:"mode"`
	Kept    bool      `json:"kept,omitempty"`    // the node had stored the code that people know
	Adopted bool      `json:"adopted,omitempty"` // a user had brought the token, and no security officer had accepted it
	Level   int       `json:"level,omitempty"`
	Waited  bool      `json:"waited,omitempty"` // it was never admitted, so its protections were never approved
	Keys    int       `json:"keys"`             // how many it had
	Listed  bool      `json:"listed,omitempty"` // its node had reported all of them
	Time    time.Time `json:"time"`             // when it left
}

// A RemovedKey is a key that a slot had.
type RemovedKey struct {
	Label   string `json:"label,omitempty"`
	Use     string `json:"use,omitempty"`     // UseCA or UseOCSP; empty: another purpose
	Deleted bool   `json:"deleted,omitempty"` // it was on no token any more, but may be in escrow or in a backup
}

// Stranded reports whether some keys are only on tokens that have left the slot, or may be, because such a token was never fully listed.
func (r RemovedParts) Stranded() bool {
	for _, k := range r.Keys {
		if !k.Deleted {
			return true
		}
	}
	return slices.ContainsFunc(r.Tokens, func(t RemovedToken) bool { return !t.Listed })
}

// Without returns a copy of the tokens without the given one.
func (r RemovedParts) Without(node, serial string) []RemovedToken {
	tokens := slices.DeleteFunc(slices.Clone(r.Tokens), func(t RemovedToken) bool { return t.Node == node && t.Serial == serial })
	if len(tokens) == 0 {
		return nil // as a snapshot has it
	}
	return tokens
}

// Token returns the most recently removed token with a module and serial number.
func (r RemovedParts) Token(module, serial string) (RemovedToken, bool) {
	for _, t := range slices.Backward(r.Tokens) {
		if serial != "" && t.Serial == serial && t.Module == module {
			return t, true
		}
	}
	return RemovedToken{}, false
}

// WithoutSerials returns r without the serial numbers of the matching tokens. In a comparison of access, no other token then matches them.
func (r RemovedParts) WithoutSerials(which func(RemovedToken) bool) RemovedParts {
	r.Tokens = slices.Clone(r.Tokens)
	for i, t := range r.Tokens {
		if which(t) {
			r.Tokens[i].Serial = ""
		}
	}
	return r
}

// ID identifies a slot among all that have had its label.
func (s Slot) ID() string { return s.Label + "@" + strconv.FormatInt(s.Created.UnixMilli(), 10) }

// Had reports whether a record with the given label and time is about this slot, and not about an earlier slot with the same label.
func (s Slot) Had(label string, at time.Time) bool { return label == s.Label && !at.Before(s.Created) }
