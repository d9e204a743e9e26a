package coverage

import (
	"cmp"
	"slices"
)

// A KeyConflict is two keys of a slot on different nodes with the same ID, or a label that they may not share, so that neither can be
// copied to the other's node.
type KeyConflict struct {
	Keys     [2]KeyDetails `json:"keys"`               // in the same order whichever is asked for first
	Label    string        `json:"label,omitempty"`    // that both have; empty: none
	ID       string        `json:"id,omitempty"`       // that both have; empty: none
	Together string        `json:"together,omitempty"` // a node that holds both under one name, which is taken as intended
}

// Settled reports whether the conflict is resolved.
func (c KeyConflict) Settled() bool { return c.Label+c.ID == "" || c.Together != "" }

func CompareKeys(a, b KeyDetails) KeyConflict {
	if cmp.Or(slices.Compare(a.Holders, b.Holders), cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint)) > 0 {
		a, b = b, a
	}
	c := KeyConflict{Keys: [2]KeyDetails{a, b}}
	for _, x := range a.Copies {
		for _, y := range b.Copies {
			if x.Node == y.Node && (x.ID == y.ID || x.Label == y.Label) {
				c.Together = x.Node
			}
			if x.LabelClashes(y.Held) || x.Label == y.Label && x.ID == y.ID {
				c.Label = x.Label
			}
			if x.ID == y.ID {
				c.ID = x.ID
			}
		}
	}
	return c
}
