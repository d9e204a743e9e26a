// This file says when an authentication code can take CA keys, and so when a generated code must stay secret.

package slots

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// SecrecyGuardsCAKeys reports whether a slot allows CA keys that nothing but the secrecy of its generated codes keeps in the HSMs.
func SecrecyGuardsCAKeys(slot model.Slot) bool {
	if !takesCAKeys(slot) || keepsKeysFromCode(slot) {
		return false
	}

	generated := false
	for _, seat := range slot.Seats {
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
	if !takesCAKeys(slot) || slot.Sync.Seal {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		hasKeys := s.Keys[label][node].List().Len() > 0
		if hasKeys && slot.OutsideDomain(node) && slot.Seats[node].Mode == model.Generated {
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
		if !hasCode && (SecrecyGuardsCAKeys(s.Slots[label]) || len(KeysOutsideDomain(s, label)) > 0) {
			labels = append(labels, label)
		}
	}
	return labels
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
	return SecrecyGuardsCAKeys(slot)
}

// ExposedByCAPurposes reports whether a slot allows no CA keys, and people or applications could take them with its code if it did.
func ExposedByCAPurposes(s *state.State, label string) bool {
	slot := s.Slots[label]
	if takesCAKeys(slot) || keepsKeysFromCode(slot) {
		return false
	}

	for _, seat := range slot.Seats {
		if seat.Mode == model.Manual {
			return true
		}
	}
	for _, app := range s.Apps {
		if app.Delivery.Delivers() && slices.Contains(app.Slots, label) {
			return true
		}
	}
	return false
}

func takesCAKeys(slot model.Slot) bool {
	return slot.Settings.Allows(model.UseNewCA) || slot.Settings.Allows(model.UseCA)
}

func keepsKeysFromCode(slot model.Slot) bool { return slot.Domain.ID != "" || slot.Sync.Seal }
