package fsm

import (
	"maps"
	"slices"
)

// A copy stops counting when the act that removes it begins. The end of the act proves nothing, because a call that has failed may
// still have removed the key. So the copy counts again only when its node has seen it afterwards.

// beginRemoval marks the copies that an act removes from the token of its node.
func (s *State) beginRemoval(c *BeginAct, m Meta) {
	if c.Act != keyRemoveHere || s.Protocol() < protocolLosses {
		return
	}
	for _, k := range c.Keys.Items() {
		if inv := s.Keys[c.Slot][m.Node]; inv.Keys[k.Fingerprint].Fingerprint != "" {
			inv.Removing = with(inv.Removing, k.Fingerprint, c.ID)
			s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
		}
	}
}

// settleRemovals forgets the removals whose result a node has reported.
func (i *Inventory) settleRemovals(c *ReportKeys) {
	rest := maps.Clone(i.Removing)
	maps.DeleteFunc(rest, func(fp, act string) bool { return slices.Contains(c.Remove, fp) || slices.Contains(c.Survived, act) })
	i.Removing = orNil(rest)
}

// lossRules says which losses an act names.
func (c *BeginAct) lossRules(keys []string) lossRules {
	return lossRules{offline: c.Offline.Items(), names: func(s *State, l loss) bool {
		if c.Act == seatRemove { // a longer list is truncated, and the detail counts the keys in escrow
			return (l.slot == c.Slot && (len(keys) == MaxActKeys || slices.Contains(keys, l.key))) || slices.Contains(keys, s.Escrow.Keys[l.key].Master)
		}
		return c.Last && l.slot == c.Slot && slices.Contains(keys, l.key)
	}}
}
