// This file says which changes would bring a known code and CA keys together. The keys need not exist yet.

package exposure

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// SecrecyGuardsCAKeys reports whether a slot has or allows CA keys that nothing but the secrecy of its generated codes keeps in the HSMs.
func SecrecyGuardsCAKeys(s *state.State, label string) bool {
	return reliesOnSecrecy(s.Slots[label], s.Keys[label]) && hasOrAllowsCAKeys(s, label)
}

// SecrecyWouldGuardCAKeys is SecrecyGuardsCAKeys for a slot that has no keys yet.
func SecrecyWouldGuardCAKeys(slot model.Slot) bool {
	return reliesOnSecrecy(slot, nil) && AllowsCAKeys(slot)
}

func reliesOnSecrecy(slot model.Slot, keys inventories) bool {
	if slot.Domain.ID != "" {
		return false
	}

	generated := false
	for node, seat := range slot.Seats {
		if protects(slot, keys, node) {
			continue
		}
		if seat.Mode == model.Manual { // people can take the keys already
			return false
		}
		generated = generated || seat.Mode == model.Generated
	}
	return generated
}

// KeysOutsideDomain returns the nodes on which the key domain of a slot for CA keys protects nothing yet: their tokens have keys and a
// generated code, and have not joined.
func KeysOutsideDomain(s *state.State, label string) (nodes []string) {
	slot := s.Slots[label]
	if slot.Domain.ID == "" || !hasOrAllowsCAKeys(s, label) {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		hasKeys := s.Keys[label][node].List().Len() > 0
		if hasKeys && !protects(slot, s.Keys[label], node) && slot.Seats[node].Mode == model.Generated {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// ExposedBy returns the slots whose CA keys an application could take once it is saved, and cannot take now.
func ExposedBy(s *state.State, app model.App) (labels []string) {
	if !app.Delivery.Delivers() {
		return nil
	}

	old := s.Apps[app.Name]
	for _, label := range app.Slots {
		hasCode := old.Delivery.Delivers() && slices.Contains(old.Slots, label)
		if !hasCode && (SecrecyGuardsCAKeys(s, label) || len(KeysOutsideDomain(s, label)) > 0) {
			labels = append(labels, label)
		}
	}
	return labels
}

// ExposedByManualMode reports whether people could take CA keys once they choose the code of a node's token, and cannot now.
func ExposedByManualMode(s *state.State, label, node string) bool {
	slot := s.Slots[label]
	if slot.Seats[node].Mode != model.Generated || protects(slot, s.Keys[label], node) {
		return false
	}
	return SecrecyGuardsCAKeys(s, label) || slices.Contains(KeysOutsideDomain(s, label), node)
}

// ExposedByManualToken reports whether people could take CA keys once a node has a token in manual mode, and cannot now. returning says
// that the token comes back with a generated code, which theirs would replace.
func ExposedByManualToken(s *state.State, label, node string, returning bool) bool {
	seats := map[string]model.Seat{}
	maps.Copy(seats, s.Slots[label].Seats)
	if _, has := seats[node]; has {
		return false
	}

	if lost, vacant := s.Slots[label].Vacancy(node); vacant {
		if lost.Mode != model.Generated { // the token needs a code from people
			return false
		}
		seats[node] = model.Seat{Mode: model.Generated}
	}
	if returning {
		seats[node] = model.Seat{Mode: model.Generated}
	}

	slot := s.Labeled(label)
	slot.Seats = seats
	return reliesOnSecrecy(slot, s.Keys[label]) && hasOrAllowsCAKeys(s, label)
}

// ExposedByCAPurposes reports whether a slot allows no CA keys, and people or applications could take them with its code if it did.
func ExposedByCAPurposes(s *state.State, label string) bool {
	slot := s.Slots[label]
	if AllowsCAKeys(slot) || slot.Domain.ID != "" {
		return false
	}

	delivered := len(appsWithCode(s, label)) > 0
	for node, seat := range slot.Seats {
		if (delivered || seat.Mode == model.Manual) && !protects(slot, s.Keys[label], node) {
			return true
		}
	}
	return false
}

// ExposedBySettings returns the nodes on which a known code could take CA keys under new synchronization settings, because the present
// ones make those keys non-extractable, and the new ones do not.
func ExposedBySettings(s *state.State, label string, sync model.SyncPolicy) (nodes []string) {
	before := s.Slots[label]
	after := before
	after.Sync = sync
	if !before.Sync.Seal || !hasOrAllowsCAKeys(s, label) {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(before.Seats)) {
		if protects(before, nil, node) && !protects(after, nil, node) && codeIsKnown(s, label, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// hasOrAllowsCAKeys also looks at the keys, because new purposes leave the existing ones in their slot.
func hasOrAllowsCAKeys(s *state.State, label string) bool {
	return AllowsCAKeys(s.Labeled(label)) || HoldsExtractableCAKey(s, label)
}

// AllowsCAKeys reports whether the purposes of a slot include new or existing CA keys.
func AllowsCAKeys(slot model.Slot) bool {
	return slot.Settings.Allows(model.UseNewCA) || slot.Settings.Allows(model.UseCA)
}
