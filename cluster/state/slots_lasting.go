package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A slot outlives its tokens, so that removing all of them does not end its protections. Until a slot is forgotten (ForgetSlot), its
// label stands for it: the next token with that label continues the slot, and the roles for the slot stay.

// Labeled returns the slot that a label stands for, with or without tokens. It is zero if there is none.
func (s *State) Labeled(label string) model.Slot {
	slot, there := s.Slots[label]
	if s.Replays(earlier.SlotsEndWithTokens) {
		return slot
	}
	if there || label == "" || len(s.Removed) == 0 {
		return slot
	}
	for _, removed := range s.Removed {
		if removed.Label == label && (slot.Label == "" || removed.Created.After(slot.Created)) {
			slot = removed
		}
	}
	return slot
}

// Labels returns the labels that stand for a slot, sorted.
func (s *State) Labels() []string {
	if s.Replays(earlier.SlotsEndWithTokens) {
		return cow.SortedKeys(s.Slots)
	}
	if len(s.Removed) == 0 {
		return cow.SortedKeys(s.Slots)
	}
	return SlotLabels(s.AllSlots())
}

// FindLabeled is Labeled, but returns a refusal if there is no such slot.
func (s *State) FindLabeled(label string) (model.Slot, error) {
	if slot := s.Labeled(label); slot.Label != "" {
		return slot, nil
	}
	return s.FindSlot(label)
}

// IsGranted reports whether a role of some account names a label.
func (s *State) IsGranted(label string) bool {
	for _, a := range s.Accounts {
		if slices.ContainsFunc(a.Roles, func(r model.RoleGrant) bool { return slices.Contains(r.Slots, label) }) {
			return true
		}
	}
	return false
}

// BindingPolicies returns the slot's own policies that apply now. The officers of a slot without tokens may leave. A policy that lacks
// approvers then does not apply, because it would keep the slot from coming back.
func (s *State) BindingPolicies(slot model.Slot) []model.Policy {
	if s.IsCurrent(slot) {
		return slot.OwnPolicies()
	}
	if s.Replays(earlier.SlotsEndWithTokens) {
		return nil
	}
	return slices.DeleteFunc(slot.OwnPolicies(), func(p model.Policy) bool { return !s.Changeable(p) })
}

// continuesWithAnother reports whether seat is the first token of a removed slot that comes back, and is not one of its former tokens.
func (s *State) continuesWithAnother(slot model.Slot, seat model.Seat) bool {
	if s.Replays(earlier.SlotsEndWithTokens) {
		return false
	}
	return !s.IsCurrent(slot) && !slot.Removed.IsZero() && !slices.Contains(seat.From.Items(), slot.ID())
}

// BelowRemovedLevel returns a change of access if keys of a slot's removed tokens come to a token with a lower security level than those
// tokens had. A list of MaxActKeys keys may be truncated, so it counts as having such keys.
func (s *State) BelowRemovedLevel(slot model.Slot, seat model.Seat, keys []model.ActKey) []access.Change {
	former := func(k model.ActKey) bool { _, had := slot.Removed.Keys[k.Fingerprint]; return had }
	high := model.Slot{Removed: slot.Removed}.HighestLevel()
	if s.Replays(earlier.SlotsEndWithTokens) {
		return nil
	}
	if !model.LowersLevel(high, seat.Level) || (len(keys) < model.MaxActKeys && !slices.ContainsFunc(keys, former)) {
		return nil
	}
	return []access.Change{{Grant: levelLimit(slot.Label, seat, seat.Level), Was: new(levelLimit(slot.Label, model.Seat{}, high)), From: slot.Label}}
}
