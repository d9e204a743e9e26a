package model

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// LostAccess says who could use or obtain the keys of a slot when its cluster was lost.
type LostAccess struct {
	Tokens []LostToken `json:"tokens,omitempty"` // empty if the restore has recorded nothing
	Grants []LostGrant `json:"grants,omitempty"` // all that are not about one token

	// Interim has the tokens of a cluster that was lost again before its restore was finished. They say where the slot was closed. They
	// do not count as access, because nobody may have accepted them.
	Interim []LostToken `json:"interim,omitempty"`
}

func (a LostAccess) Validate() error {
	return Check(
		CheckRange("number of tokens", max(len(a.Tokens), len(a.Interim)), 0, 2*MaxNodes),
		CheckEach(slices.Concat(a.Tokens, a.Interim), func(t LostToken) error {
			return Check(CheckName("node name", t.Node), CheckOneOf("mode", t.Mode, Generated, Manual, Shared))
		}),
		CheckEach(a.Grants, func(g LostGrant) error {
			return Check(CheckText("way", g.Way, MaxText), CheckText("holder", g.Name, MaxText))
		}),
	)
}

// LastTokens returns the tokens that a slot had when the cluster was last lost.
func (a LostAccess) LastTokens() []LostToken {
	if len(a.Interim) > 0 {
		return a.Interim
	}
	return a.Tokens
}

// A LostToken is a token that a slot had.
type LostToken struct {
	Node    string `json:"node"`
	Mode    string `json:"mode"`
	Kept    bool   `json:"kept,omitempty"`    // the node had stored the code that people know
	Adopted bool   `json:"adopted,omitempty"` // it was in generated mode, but people may have had its code
	Level   int    `json:"level,omitempty"`
	Closed  bool   `json:"closed,omitempty"` // it was not active, and a person had deactivated the slot
}

func (t LostToken) Strictness() int { return Vacancy{Mode: t.Mode, Kept: t.Kept}.Strictness() }

// A LostGrant is one way to the keys of a slot, as far as a restore has to preserve it.
type LostGrant struct {
	Way       string       `json:"way"`
	Name      string       `json:"name,omitempty"`
	Members   List[string] `json:"members,omitzero"`
	Together  int          `json:"together,omitempty"`
	Approvals int          `json:"approvals,omitempty"`
	Terms     string       `json:"terms,omitempty"` // a digest
}

func (g LostGrant) Grant() access.Grant {
	return access.Grant{Way: access.Way(g.Way), Name: g.Name, Members: g.Members.Items(), Together: g.Together, Approvals: g.Approvals, Terms: g.Terms}
}

// WasClosed reports whether a person had deactivated a slot of the lost cluster on some node, or the slot opened only for ceremonies.
func (l LostSlot) WasClosed() bool {
	return slices.ContainsFunc(l.Access.LastTokens(), func(t LostToken) bool { return t.Closed })
}

func (k LostKey) Strictness() int { return Vacancy{Mode: cmp.Or(k.Guard, Generated)}.Strictness() }

// NeedsMoreThan reports whether each token that had the key was guarded better than v.
func (k LostKey) NeedsMoreThan(v Vacancy) bool {
	return k.Guard != "" && k.Strictness() > v.Strictness()
}

// WeakenedBy returns the access that the token of a node adds to a lost key, because it is guarded less than those that had the key.
func (k LostKey) WeakenedBy(slot Slot, node, fp string) []access.Change {
	seat := slot.Seats[node]
	if !k.NeedsMoreThan(seat.Vacancy()) {
		return nil
	}

	before := TokenGrants(RemovedToken{Node: node, Serial: seat.Serial, Mode: k.Guard})
	after := TokenGrants(RemovedToken{Node: node, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept})
	changes := access.Widened(before, GrantsInSlot(slot.Label, after))
	for i := range changes {
		changes[i].Key = fp
	}
	return changes
}
