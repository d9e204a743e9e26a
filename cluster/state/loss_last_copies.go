package state

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file answers which keys only one node has. The rule on losses (rules.CheckLosses) and all previews get their keys from LastCopies.

// OnlyOn returns the keys of a node of which no usable copy remains once that node, and those in also, have left the slot. They are sorted
// by fingerprint. Keys with a destruction order are left out.
func (c Copies) OnlyOn(node string, also ...string) (keys []model.Held) {
	rest := c
	rest.Tokens = maps.Clone(c.Tokens)
	delete(rest.Tokens, node)
	for _, other := range also {
		delete(rest.Tokens, other)
	}

	keys = slices.Collect(c.LastCopies(node, c.s.Keys[c.slot][node].List().Fingerprints(), rest))
	slices.SortFunc(keys, func(a, b model.Held) int { return strings.Compare(a.Fingerprint, b.Fingerprint) })
	return keys
}

// LastCopies yields those of some keys of a node that have no usable copy in rest, which is the same slot after a change. A key with a
// destruction order is meant to leave its tokens, and is left out.
func (c Copies) LastCopies(node string, fingerprints iter.Seq[string], rest Copies) iter.Seq[model.Held] {
	return func(yield func(model.Held) bool) {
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
func (c Copies) survives(node string, key model.Held, rest Copies) bool {
	for other := range rest.Tokens {
		if c.SameKey(node, key, other) && rest.Usable(other, key.Fingerprint) {
			return true
		}
	}
	return false
}

// HeldOnlyBy lists, by node, the keys of some nodes of which no other node has a usable copy.
func (s *State) HeldOnlyBy(nodes []string) map[string][]model.StolenKey {
	lost := map[string][]model.StolenKey{}
	for _, label := range cow.SortedKeys(s.Slots) {
		copies := s.Copies(label)
		for _, node := range nodes {
			for _, key := range copies.OnlyOn(node, nodes...) {
				lost[node] = append(lost[node], model.StolenKey{Slot: label, Mode: s.Slots[label].Seats[node].Mode, Key: key})
			}
		}
	}
	return lost
}
