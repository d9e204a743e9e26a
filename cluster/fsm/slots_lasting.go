package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// A slot outlives its tokens, so that removing all of them does not end its protections. Until a slot is forgotten (ForgetSlot), its
// label stands for it: the next token with that label continues the slot, and the roles for the slot stay.

// Labeled returns the slot that a label stands for, with or without tokens. It is zero if there is none.
func (s *State) Labeled(label string) Slot {
	slot, there := s.Slots[label]
	if s.replays(slotsEndWithTokens) {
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
	if s.replays(slotsEndWithTokens) {
		return sorted(s.Slots)
	}
	if len(s.Removed) == 0 {
		return sorted(s.Slots)
	}
	return labels(s.allSlots())
}

// labeled is Labeled, but returns a refusal if there is no such slot.
func (s *State) labeled(label string) (Slot, error) {
	if slot := s.Labeled(label); slot.Label != "" {
		return slot, nil
	}
	return s.slot(label)
}

// putLabeled stores a slot that Labeled has returned.
func (s *State) putLabeled(slot Slot) {
	if s.isCurrent(slot) {
		s.Slots = with(s.Slots, slot.Label, slot)
	} else {
		s.Removed = with(s.Removed, slot.ID(), slot)
	}
}

// releaseLabel ends the roles for a label that no longer stands for a slot, because another slot may get it.
func (s *State) releaseLabel(label string, m Meta) {
	s.ungrant(label)
	s.ungrantAPITokens(label, m)
}

// isGranted reports whether a role of some account names a label.
func (s *State) isGranted(label string) bool {
	for _, a := range s.Accounts {
		if slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return slices.Contains(r.Slots, label) }) {
			return true
		}
	}
	return false
}

// bindingPolicies returns the slot's own policies that apply now. The officers of a slot without tokens may leave. A policy that lacks
// approvers then does not apply, because it would keep the slot from coming back.
func (s *State) bindingPolicies(slot Slot) []Policy {
	if s.isCurrent(slot) {
		return slot.ownPolicies()
	}
	if s.replays(slotsEndWithTokens) {
		return nil
	}
	return slices.DeleteFunc(slot.ownPolicies(), func(p Policy) bool { return !s.changeable(p) })
}

// continuesWithAnother reports whether seat is the first token of a removed slot that comes back, and is not one of its former tokens.
func (s *State) continuesWithAnother(slot Slot, seat Seat) bool {
	if s.replays(slotsEndWithTokens) {
		return false
	}
	return !s.isCurrent(slot) && !slot.Former.IsZero() && !slices.Contains(seat.From.Items(), slot.ID())
}

// belowFormerLevel returns a change of access if keys of a slot's removed tokens come to a token with a lower security level than those
// tokens had. A list of MaxActKeys keys may be truncated, so it counts as having such keys.
func (s *State) belowFormerLevel(slot Slot, seat Seat, keys []ActKey) []access.Change {
	former := func(k ActKey) bool { _, had := slot.Former.Keys[k.Fingerprint]; return had }
	high := Slot{Former: slot.Former}.highestLevel()
	if s.replays(slotsEndWithTokens) {
		return nil
	}
	if !lowers(high, seat.Level) || (len(keys) < MaxActKeys && !slices.ContainsFunc(keys, former)) {
		return nil
	}
	return []access.Change{{Grant: levelLimit(slot.Label, seat, seat.Level), Was: new(levelLimit(slot.Label, Seat{}, high)), From: slot.Label}}
}
