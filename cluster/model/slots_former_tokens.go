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
func (f RemovedParts) IsZero() bool { return len(f.Tokens) == 0 && len(f.Keys) == 0 }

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

// ID identifies a slot among all that have had its label.
func (s Slot) ID() string { return s.Label + "@" + strconv.FormatInt(s.Created.UnixMilli(), 10) }

// Stranded reports whether some keys are only on tokens that have left the slot, or may be, because such a token was never fully listed.
func (f RemovedParts) Stranded() bool {
	for _, k := range f.Keys {
		if !k.Deleted {
			return true
		}
	}
	return slices.ContainsFunc(f.Tokens, func(t RemovedToken) bool { return !t.Listed })
}

// Without returns a copy of the tokens without the given one.
func (f RemovedParts) Without(node, serial string) []RemovedToken {
	tokens := slices.DeleteFunc(slices.Clone(f.Tokens), func(t RemovedToken) bool { return t.Node == node && t.Serial == serial })
	if len(tokens) == 0 {
		return nil // as a snapshot has it
	}
	return tokens
}

// Had reports whether a record with the given label and time is about this slot, and not about an earlier slot with the same label.
func (s Slot) Had(label string, at time.Time) bool { return label == s.Label && !at.Before(s.Created) }

// OrNil returns nil for an empty map, as in a snapshot.
func OrNil[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return m
}
