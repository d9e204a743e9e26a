package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// codeWays are the ways by which people or programs have the code of a token.
var codeWays = []access.Way{access.Code, access.Custodians, access.App, access.AppManual}

// ThroughImportKeys returns the import keys on the tokens whose codes some changes give away. With a wrapped file, such a code takes the
// key in it, however that is protected now. So there is one change for each slot that has such a key.
func (s *State) ThroughImportKeys(changes []access.Change) (further []access.Change) {
	if len(s.ImportKeys) == 0 {
		return nil
	}

	for _, label := range s.Labels() {
		for _, g := range s.SlotImportGrants(label) {
			opens := func(c access.Change) bool {
				onToken := c.Node == "" || slices.Contains(g.Members, c.Node)
				return slices.Contains(codeWays, c.Way) && c.Slot == label && onToken && c.Key == "" && !c.ViaEscrow
			}
			if !g.Removed && slices.ContainsFunc(changes, opens) {
				further = append(further, s.inSlotsOfKeys(g)...)
			}
		}
	}
	return further
}

// inSlotsOfKeys returns the grant of an import key for its own slot, and for each other one that has or had a key which it opens.
func (s *State) inSlotsOfKeys(g access.Grant) []access.Change {
	changes := []access.Change{{Grant: g}}
	for _, label := range SlotLabels(s.SlotsWithIDs(s.SlotsWithKeys(s.AllSlots(), g.Keys))) {
		if label != g.Slot {
			other := access.Change{Grant: g, From: g.Slot}
			other.Slot = label
			changes = append(changes, other)
		}
	}
	return changes
}
