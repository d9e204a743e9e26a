package fsm

import (
	"maps"
	"slices"
	"time"
)

// This file notes that a person removes the last copy of a key, so that the key does not count as vanished.

// removalLife limits how long after a person's act the removal of a last copy counts as that person's decision. For the
// exception, see takeRemoval.
const removalLife = 10 * time.Minute

// removalCovers reports whether a person who has removed a key on a node has also decided about the copy that v has lost.
func (s *State) removalCovers(node string, v Vanished) bool {
	if s.replays(removalsCoverAllCopies) {
		return true
	}
	return node == v.Node || slices.Contains(s.Slots[v.Slot].changesWith(node), v.Node)
}

// expectRemoval notes that a person is about to remove a key from a node's token, and knows that it is the last copy. The note is needed
// because the node reports the removal only after the act, when it is sure that the key is gone. It also goes to the nodes that are
// removing the key already, because any of them may be the last to report, and to the nodes that may see the same token. Their next
// listing shows whether they do.
func (s *State) expectRemoval(c *BeginAct, m Meta) {
	keys := c.Keys.Items()
	if !c.Last || len(keys) != 1 || (c.Act != keyRemoveHere && c.Act != keyRename) || !s.Keys[c.Slot][m.Node].List().Has(keys[0].Fingerprint) {
		return
	}

	fp := keys[0].Fingerprint
	alike := s.Slots[c.Slot].Lookalikes()[m.Node]
	for _, node := range sorted(s.Keys[c.Slot]) {
		inv := s.Keys[c.Slot][node]
		if !s.replays(lookalikesCountAsCopies) {
			if slices.Contains(alike, node) && inv.List().Has(fp) {
				inv.RemovingAlike = with(inv.RemovingAlike, fp, c.ID)
			}
		}
		if node != m.Node && !s.isUnsettled(inv, fp) {
			continue
		}

		inv.Ending = with(inv.Ending, fp, m.Time.Add(removalLife))
		maps.DeleteFunc(inv.Ending, func(other string, until time.Time) bool { return until.Before(m.Time) && !s.isUnsettled(inv, other) })
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}
}

// dropSurvivors drops what expectRemoval has noted for the keys that have survived their removal, so that their later loss is noticed.
// before is the inventory without the report. The note stays while another act may still remove the key.
func (s *State) dropSurvivors(c *ReportKeys, before Inventory, held *Inventory) {
	if s.replays(removalsCoverAllCopies) {
		return
	}

	for fp, act := range before.UnsettledRemovals() {
		if slices.Contains(c.Survived, act) && !s.isUnsettled(*held, fp) {
			held.Ending = orNil(without(held.Ending, fp))
		}
	}
}

// takeRemoval reports whether expectRemoval has announced the removal of a key in time, and drops the announcement. It is in time
// however late the report comes, if the node has not seen the key since its removal began.
func (s *State) takeRemoval(i *Inventory, fp string, now time.Time) bool {
	until, expected := i.Ending[fp]
	if expected {
		i.Ending = orNil(without(i.Ending, fp))
	}

	return now.Before(until) || (expected && s.isUnsettled(*i, fp))
}

// isUnsettled reports whether an act may have removed a key, and the node has not reported the result. What expectRemoval has noted lasts that long.
func (s *State) isUnsettled(i Inventory, fp string) bool {
	if s.replays(removalsCoverAllCopies) {
		return false
	}
	return i.Removing[fp] != "" || i.RemovingAlike[fp] != ""
}
