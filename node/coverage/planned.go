package coverage

import (
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Plan lists the keys that a package would hold, and why others are left out.
type Plan struct {
	Slot         string       `json:"slot"`
	Receivers    []Receiver   `json:"receivers"`
	Keys         []PlannedKey `json:"keys"`
	Certificates bool         `json:"certificates"` // of those keys, which the receivers have: that is what they lack
}

// Things names what a package brings of n keys.
func (p Plan) Things(n int) string {
	if p.Certificates {
		return "certificates of " + acts.Plural(n, "key")
	}
	return acts.Plural(n, "key")
}

func (p Plan) Noun() string {
	if p.Certificates {
		return "certificate of the keys"
	}
	return "key"
}

// Receiver is a node that a package could be for.
type Receiver struct {
	Node    string `json:"node"`
	Lacks   int    `json:"lacks"`             // keys of this node that it does not have, or has without a certificate
	Problem string `json:"problem,omitempty"` // why it cannot receive a package now

	Keys syncpkg.ReceiverKeys
}

// PlannedKey is a key that some receiver lacks.
type PlannedKey struct {
	Key     KeyName  `json:"key"`
	For     []string `json:"for"`               // receivers that lack it
	Problem string   `json:"problem,omitempty"` // why it cannot be copied
}
