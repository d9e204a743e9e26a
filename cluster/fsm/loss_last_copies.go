package fsm

import (
	"iter"
	"maps"
	"slices"
	"strings"
)

// This file answers which keys only one node has. The rule on losses (loss_compare.go) and all previews get their keys from lastCopies.

// OnlyOn returns the keys of a node of which no usable copy remains once that node, and those in also, have left the slot. They are sorted
// by fingerprint. Keys with a destruction order are left out.
func (c Copies) OnlyOn(node string, also ...string) (keys []Held) {
	rest := c
	rest.tokens = maps.Clone(c.tokens)
	delete(rest.tokens, node)
	for _, other := range also {
		delete(rest.tokens, other)
	}

	keys = slices.Collect(c.lastCopies(node, c.s.Keys[c.slot][node].List().Fingerprints(), rest))
	slices.SortFunc(keys, func(a, b Held) int { return strings.Compare(a.Fingerprint, b.Fingerprint) })
	return keys
}

// lastCopies yields those of some keys of a node that have no usable copy in rest, which is the same slot after a change. A key with a
// destruction order is meant to leave its tokens, and is left out.
func (c Copies) lastCopies(node string, fingerprints iter.Seq[string], rest Copies) iter.Seq[Held] {
	return func(yield func(Held) bool) {
		for fp := range fingerprints {
			key := c.s.Keys[c.slot][node].List().Get(fp)
			key.Fingerprint = fp
			if _, ordered := rest.s.Destruction(c.slot, fp); ordered || c.survives(node, key, rest) {
				continue
			}
			if !yield(key) {
				return
			}
		}
	}
}

// survives reports whether rest has a usable copy of the key that a node holds.
func (c Copies) survives(node string, key Held, rest Copies) bool {
	for other := range rest.tokens {
		if c.sameKey(node, key, other) && rest.Usable(other, key.Fingerprint) {
			return true
		}
	}
	return false
}

// HeldOnlyBy lists, by node, the keys of some nodes of which no other node has a usable copy.
func (s *State) HeldOnlyBy(nodes []string) map[string][]StolenKey {
	lost := map[string][]StolenKey{}
	for _, label := range sorted(s.Slots) {
		copies := s.Copies(label)
		for _, node := range nodes {
			for _, key := range copies.OnlyOn(node, nodes...) {
				lost[node] = append(lost[node], StolenKey{Slot: label, Mode: s.Slots[label].Seats[node].Mode, Key: key})
			}
		}
	}
	return lost
}
