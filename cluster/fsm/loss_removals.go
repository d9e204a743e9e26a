package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// This file tracks the keys that are being removed from a token (Inventory.Removing), so that removals on several nodes cannot each rely
// on the copy that the other removes. A copy stops counting when the act that removes it begins. The end of the act proves nothing,
// because a call that has failed may still have removed the key. So the copy counts again only when its node has seen it afterwards.

// beginRemoval marks the copies that an act removes from the token of its node.
func (s *State) beginRemoval(c *BeginAct, m Meta) {
	if s.replays(lossesUnchecked) {
		return
	}
	if c.Act == keyRemoveHere {
		s.markRemoval(c, m.Node)
	}
}

// markRemoval marks the keys of an act on a node, and reports whether the node lists any of them.
func (s *State) markRemoval(c *BeginAct, node string) (listed bool) {
	for _, k := range c.Keys.Items() {
		if inv := s.Keys[c.Slot][node]; inv.List().Get(k.Fingerprint).Fingerprint != "" {
			inv.Removing = with(inv.Removing, k.Fingerprint, cmp.Or(c.ID, "preview")) // an act has no ID before it is proposed
			s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
			listed = true
		}
	}
	return listed
}

// settleRemovals forgets the removals whose result a node has reported: the key is gone, or it has survived the act.
func (i *Inventory) settleRemovals(c *ReportKeys) {
	open := func(acts map[string]string) map[string]string {
		rest := maps.Clone(acts)
		maps.DeleteFunc(rest, func(fp, act string) bool { return slices.Contains(c.Remove, fp) || slices.Contains(c.Survived, act) })
		return orNil(rest)
	}

	i.Removing = open(i.Removing)
	i.RemovingAlike = open(i.RemovingAlike)
}

// UnsettledRemovals returns, by fingerprint, the IDs of the acts that may have removed a key from the token, and whose result the node has
// not reported. The caller may change the map.
func (i Inventory) UnsettledRemovals() map[string]string {
	acts := map[string]string{}
	maps.Copy(acts, i.RemovingAlike)
	maps.Copy(acts, i.Removing)
	return acts
}

// lossRules says which losses an act that removes a slot or a key names by its list of keys.
func (c *BeginAct) lossRules(keys []string) lossRules {
	switch c.Act {
	case ActRejoin, ActLeave:
		return lossRules{confirmed: true, onlyFinal: c.Act == ActLeave}
	case seatRemove, keyRemoveHere:
	default:
		return lossRules{}
	}

	return lossRules{confirmed: true, offline: c.Offline.Items(), names: func(s *State, l loss) bool {
		// A list of MaxActKeys keys may be truncated, so it names all keys of the slot. A master escrow key in the list also names the
		// keys in escrow for it, which the act's detail counts.
		if c.Act == seatRemove {
			return (l.slot == c.Slot && (len(keys) == MaxActKeys || slices.Contains(keys, l.key))) || slices.Contains(keys, s.Escrow.Keys[l.key].Master)
		}
		return c.Last && l.slot == c.Slot && slices.Contains(keys, l.key)
	}}
}
