package access

import "slices"

// A Change is a grant that is new, or wider than it was.
type Change struct {
	Grant
	Was *Grant `json:"was,omitempty"` // the narrower grant; nil if there was none

	Key  string `json:"key,omitempty"`  // fingerprint; empty if the change is about all keys that are in the slot now or later
	From string `json:"from,omitempty"` // label of the slot that the keys come from; empty if they stay where they are. For escrow and import keys: the slot of the key that opens them

	NewToken bool `json:"-"` // the grant is about a token that did not have the keys
	OnlyCopy bool `json:"-"` // the holder can reach the key in its own slot already, so only the copy in escrow is new
}

// ByMasterKey reports whether the change follows from access to a master escrow key in the slot From.
func (c Change) ByMasterKey() bool { return c.ViaEscrow && c.From != "" }

// Eased reports whether the only change is that fewer people must approve.
func (c Change) Eased() bool {
	if c.Was == nil || c.Approvals >= c.Was.Approvals {
		return false
	}
	g := c.Grant
	g.Approvals = c.Was.Approvals
	return c.Was.covers(g)
}

// holder identifies the subject of a grant. It omits the slot, so that the grants of two slots can be compared.
type holder struct {
	way               Way
	name, node, token string
}

func (g Grant) holder() holder {
	if g.Way == Node { // root can use any token of the node
		return holder{way: Node, node: g.Node}
	}
	return holder{g.Way, g.Name, g.Node, g.Token}
}

// covers reports whether g allows everything that another grant of the same holder does.
func (g Grant) covers(other Grant) bool {
	return !g.Waits && g.Terms == other.Terms && g.Together <= other.Together && g.Approvals <= other.Approvals && includes(g.Members, other.Members) &&
		(other.Record || !g.Record) && (other.Owner == g.Owner || other.Owner == "") && !other.openLongerThan(g)
}

// openLongerThan reports whether g is open at some time at which another grant is closed.
func (g Grant) openLongerThan(other Grant) bool {
	switch {
	case g.Closed:
		return false
	case other.Closed:
		return true
	}
	return !other.OpenUntil.IsZero() && (g.OpenUntil.IsZero() || g.OpenUntil.After(other.OpenUntil))
}

// includes reports whether all members of part are in whole. Both are sorted.
func includes(whole, part []string) bool {
	if slices.Equal(whole, part) || slices.Contains(whole, All) {
		return true
	}
	return !slices.ContainsFunc(part, func(name string) bool {
		_, found := slices.BinarySearch(whole, name)
		return !found
	})
}

// Widened returns the grants of after that those of before do not cover, in their order. Members must be sorted.
//
// A token that waits or was removed gets no keys, so its grants widen nothing. Where every token opens unattended, one more of that
// kind adds only its node.
func Widened(before, after []Grant) []Change {
	had := make(map[holder][]int, len(before))
	tokens := map[holder]bool{}
	unattended := false // before, the node of some token stored its authentication code
	guarded := false    // before, people held the code of some token
	for i, g := range before {
		had[g.holder()] = append(had[g.holder()], i)
		if !g.Waits {
			guarded = guarded || g.HeldByPeople()
			unattended = unattended || g.Way == Unattended
			tokens[holder{node: g.Node, token: g.Token}] = true
		}
	}

	var changes []Change
	for _, g := range after {
		earlier := had[g.holder()]
		if g.Waits || g.Removed || (g.Way == Unattended && unattended && !guarded) || slices.ContainsFunc(earlier, func(i int) bool { return before[i].covers(g) }) {
			continue
		}
		c := Change{Grant: g, NewToken: g.Token != "" && !tokens[holder{node: g.Node, token: g.Token}]}
		if len(earlier) > 0 {
			c.Was = &before[earlier[0]]
		}
		changes = append(changes, c)
	}

	return changes
}
