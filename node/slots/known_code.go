// This file says when a generated code must stay secret, because whoever learned it could take CA keys.

package slots

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// SecrecyGuardsCAKeys reports whether a slot allows CA keys that nothing but the secrecy of its generated codes keeps in the HSMs.
func SecrecyGuardsCAKeys(slot model.Slot) bool {
	allowsCA := slot.Settings.Allows(model.UseNewCA) || slot.Settings.Allows(model.UseCA)
	if !allowsCA || slot.Domain.ID != "" || slot.Sync.Seal {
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

// ExposedBy returns the slots whose CA keys an application could take once it is saved, and cannot take now.
func ExposedBy(s *state.State, app model.App) (labels []string) {
	if !app.Delivery.Delivers() {
		return nil
	}

	old := s.Apps[app.Name]
	for _, label := range app.Slots {
		hasCode := old.Delivery.Delivers() && slices.Contains(old.Slots, label)
		if !hasCode && SecrecyGuardsCAKeys(s.Slots[label]) {
			labels = append(labels, label)
		}
	}
	return labels
}
