package keysync

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
)

// dueToSeal returns the sealable keys among prints that do not wait for a backup.
func dueToSeal(s *cluster.State, slot cluster.Slot, prints []string) []string {
	if !slot.Sync.BackupFirst || len(prints) == 0 {
		return prints
	}
	return catalog.Sealable(s, slot.Label, prints)
}

// countSealing counts the keys that policy p seals now, those that only wait for a backup, and the due keys that no backup restores.
func countSealing(s *cluster.State, label string, p cluster.SyncPolicy) (due, waiting, unsaved int) {
	slot := s.Slots[label]
	if slot.Sync = p; !p.Seal {
		return 0, 0, 0
	}
	all := map[string]bool{}
	for node := range slot.Seats {
		for _, fp := range sealable(s, slot, node) {
			all[fp] = true
		}
	}
	prints := dueToSeal(s, slot, slices.Collect(maps.Keys(all)))
	for _, f := range catalog.Fallbacks(s, label, prints, "") {
		if !f.Restorable() {
			unsaved++
		}
	}
	return len(prints), len(all) - len(prints), unsaved
}

// SealWaits returns what a key waits for before it is sealed, or "" if it is sealed or will not be.
func SealWaits(s *cluster.State, label, fingerprint string) string {
	slot, open := s.Slots[label], false
	for node, inventory := range s.Keys[label] {
		h := inventory.Keys[fingerprint]
		open = open || h.Extractable && h.Obstacle == "" && slot.Takes(node) && slot.Sync.Moves(h)
	}
	switch {
	case !slot.Sync.Seal || !open:
		return ""
	case len(dueToSeal(s, slot, []string{fingerprint})) == 1:
		return "each node seals it once all participating nodes have it, on at least two tokens, and its slot is active"
	case catalog.OfKey(s, label, fingerprint).Restorable():
		return "it waits for a backup on another machine"
	}
	return "it waits for a backup"
}
