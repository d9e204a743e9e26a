package sealing

import (
	"github.com/keyferry/keyferry/cluster/state"
)

// This file foresees what protects a non-extractable key after the import of its file, whose copies are extractable at first.

// OriginalGetsOrder reports whether the new copies of such a key are to be sealed. s is a state in which the import has begun.
func OriginalGetsOrder(s *state.State, label, fingerprint string) bool {
	key := s.LastKnown(label, "", fingerprint)
	key.Extractable = true
	key.Protected = s.ArrivesInDomain(label, fingerprint)

	_, ordered := state.SealOrderOf(s, label, key)
	return ordered
}

// ForOriginal says how such a key stays protected.
func ForOriginal(s *state.State, label, fingerprint string) string {
	if !OriginalGetsOrder(s, label, fingerprint) {
		return "No person or program can take the new copies from a token, because " + Safeguard(s, label) + "."
	}

	const until = "The new copies become non-extractable too, once all participating nodes and a backup on another machine have the key."
	if why := Inability(s.Slots[label]); why != "" {
		return until + " Some stay extractable, because " + why + "."
	}
	return until
}

// Safeguard says what protects the keys of a slot whose promises hold without an order.
func Safeguard(s *state.State, label string) string {
	if s.Slots[label].Domain.ID != "" && state.CodeKnown(s, label) {
		return "the slot's key domain protects the key"
	}
	return "only the nodes know the slot's authentication codes"
}
