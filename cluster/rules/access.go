package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// ReturningKeyAccess returns the signing clients that gain a key which an act brings back from a backup or from escrow. The key may
// return under an earlier name, or under a label that another key has now.
func ReturningKeyAccess(c *commands.BeginAct, s *state.State, slot model.Slot) (changes []access.Change) {
	if s.Replays(earlier.ApprovalsIgnoreClientKeys) {
		return nil
	}
	if c.Act != model.ActBackupRestore && c.Act != model.ActEscrowRecover {
		return nil
	}

	for _, k := range c.Keys.Items() {
		last, absent := s.AbsentKey(slot.Label, k.Fingerprint)
		if !absent && !s.ListsKey(slot.Label, k.Fingerprint) {
			continue
		}
		before := s.KeyFacts(slot, k.Fingerprint)
		before.Names = append(before.Names, last.Label, last.ID)
		if absent && s.HasLabel(slot.Label, k.Label) { // clients with that label may have been approved for the other key only
			before.Names = slices.DeleteFunc(before.Names, func(name string) bool { return name == k.Label })
		}
		after := state.KeyFacts{Names: append(slices.Clip(before.Names), k.Label, k.ID), Kinds: before.Kinds, Like: before.Like}
		changes = append(changes, s.KeyAccessAdded(slot, k.Fingerprint, before, after)...)
	}

	return changes
}
