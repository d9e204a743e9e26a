// This file decides when a restored key that was non-extractable is sealed again. That does not depend on the setting or the client that
// had it sealed the first time.

package keysync

import (
	"slices"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// dueToReseal returns the keys that the node me can safely seal again: a backup has them, and so has each node that is to get them.
func dueToReseal(s *fsm.State, slot fsm.Slot, me string) []string {
	if slot.Seats[me].Family != "" { // see cannotSeal
		return nil
	}

	prints := slices.DeleteFunc(s.Unsealed(slot.Label, me), func(fp string) bool { return awaitsCopy(s, slot, fp) })
	if len(prints) == 0 {
		return nil
	}
	return catalog.Sealable(s, slot.Label, prints)
}

// awaitsCopy reports whether a participating node is still to get a key, or is not certain to have it.
func awaitsCopy(s *fsm.State, slot fsm.Slot, fp string) bool {
	for node := range s.Nodes {
		_, seated := slot.Seats[node]
		if !slot.Takes(node) || (!seated && !slices.Contains(slot.Sync.Nodes, node)) {
			continue
		}

		inv := s.Keys[slot.Label][node]
		h, has := inv.Keys[fp]
		if has && !coverage.Certain(h) {
			return true
		}

		_, removed := inv.Gone[fp] // a person may yet let it return there, unless others have stayed sealed without it
		if !has && !(removed && isSealedSomewhere(s, slot.Label, fp)) && !s.KeptFrom(slot.Label, node, fp) {
			return true
		}
	}
	return false
}

// isSealedSomewhere reports whether a node has a non-extractable copy of a key.
func isSealedSomewhere(s *fsm.State, label, fp string) bool {
	for _, inv := range s.Keys[label] {
		if h, has := inv.Keys[fp]; has && !h.Extractable {
			return true
		}
	}
	return false
}

// resealWaits is SealWaits for a key that is to be sealed again.
func resealWaits(s *fsm.State, slot fsm.Slot, fp string) string {
	extractable := false
	for _, inv := range s.Keys[slot.Label] {
		extractable = extractable || inv.Keys[fp].Extractable
	}

	switch {
	case !extractable:
		return ""
	case cannotSeal(slot, slot.Sync) != "":
		return cannotSeal(slot, slot.Sync) + ", so copies there stay extractable"
	case heldByRestore(s, slot.Label):
		return waitsForChecklist
	case awaitsCopy(s, slot, fp):
		return "it was non-extractable before it was restored, and becomes so again once all participating nodes have it"
	case len(catalog.Sealable(s, slot.Label, []string{fp})) == 1:
		return "it was non-extractable before it was restored, and each node makes it so again once its slot is active"
	}
	return waitsForBackup(s, slot.Label, fp)
}
