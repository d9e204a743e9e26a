package model

import "slices"

const (
	// MaxUnmet bounds the attributes of an Unmet.
	MaxUnmet = 32

	// NotExtractable is the one attribute that a key can still get later, by being sealed.
	NotExtractable = "CKA_EXTRACTABLE=false"

	// KeptUnmet is the size of State.Unmet above which a new record drops those of the keys that its slot no longer knows.
	KeptUnmet = 10_000

	// ProtocolPromises is the first protocol with Unmet.Promised.
	ProtocolPromises = 8
)

// Unmet records the attributes that a client has asked for, and that its new key did not get. It outlives the key, which may be
// restored.
type Unmet struct {
	Slot       string   `json:"slot"`
	Key        string   `json:"key"`                // fingerprint
	Client     string   `json:"client"`             // the client that has created the key
	Attributes []string `json:"attributes"`         // such as "CKA_EXTRACTABLE=false"
	Sealable   bool     `json:"sealable,omitempty"` // the key can still be made non-extractable

	// The client has asked for a non-extractable key, so Keyferry lets no person or program take it from a token. That request is met unless
	// Attributes has it.
	Promised bool `json:"promised,omitempty" since:"8"`

	// Who has imported the file of a key that was non-extractable on its tokens. The key is then treated as if a client had asked for that.
	ImportedBy string `json:"imported_by,omitempty" since:"8"`
}

// MetWithoutSealing reports whether a result of State.UnmetOf is for an extractable key that no person or program can take.
func (u Unmet) MetWithoutSealing() bool {
	return u.Promised && !slices.Contains(u.Attributes, NotExtractable)
}
