package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// AllSlots returns the current slots and then the removed ones, each in order.
func (s *State) AllSlots() []model.Slot {
	all := make([]model.Slot, 0, len(s.Slots)+len(s.Removed))
	for _, slots := range []map[string]model.Slot{s.Slots, s.Removed} {
		for _, name := range cow.SortedKeys(slots) {
			all = append(all, slots[name])
		}
	}
	return all
}

// IsCurrent reports whether slot is in State.Slots, and is not a removed slot with the same label.
func (s *State) IsCurrent(slot model.Slot) bool {
	now, there := s.Slots[slot.Label]
	return there && now.Created.Equal(slot.Created)
}

// SlotsWithIDs returns the slots with the given IDs that are still known.
func (s *State) SlotsWithIDs(ids []string) []model.Slot {
	if len(ids) == 0 {
		return nil
	}
	return slices.DeleteFunc(s.AllSlots(), func(slot model.Slot) bool { return !slices.Contains(ids, slot.ID()) })
}

// SlotLabels returns the labels of slots, without duplicates.
func SlotLabels(slots []model.Slot) (list []string) {
	for _, slot := range slots {
		list = append(list, slot.Label)
	}
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// FindSlot finds a current slot, or says which label is wrong.
func (s *State) FindSlot(label string) (model.Slot, error) {
	slot, ok := s.Slots[label]
	if !ok {
		return slot, model.Refuse("no-slot", label)
	}
	return slot, nil
}

// FindSeat finds what node has in slot label.
func (s *State) FindSeat(label, node string) (model.Slot, model.Seat, error) {
	slot, err := s.FindSlot(label)
	if err != nil {
		return slot, model.Seat{}, err
	}
	seat, ok := slot.Seats[node]
	if !ok {
		return slot, seat, model.Refuse("no-token", node, label)
	}
	return slot, seat, nil
}

// RestrictionsOf returns the restrictions of a slot, or nil if it has none.
func (s *State) RestrictionsOf(label string) *model.Restrictions {
	slot := s.Labeled(label)
	if slot.Settings.Version == 0 && !slot.HasOwnRules() {
		return nil
	}
	return &model.Restrictions{Cluster: s.Cluster.ID, Settings: slot.Settings, Isolated: slot.Isolated, Policies: slot.OwnPolicies()}
}
