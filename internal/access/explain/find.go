package explain

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
)

// Absent returns the fingerprints of the keys that a slot with the label had, and that are in escrow or remembered of removed
// or lost tokens. name is the label of a key, or at least 8 characters of its fingerprint.
func Absent(s *cluster.State, slot, name string) []string {
	found := map[string]bool{}
	match := func(fp, label string) {
		if label == name || len(name) >= 8 && strings.HasPrefix(fp, strings.ToLower(name)) {
			found[fp] = true
		}
	}
	for _, had := range remembered(s, slot) {
		for fp, k := range had.Former.Keys {
			match(fp, k.Label)
		}
	}
	if r := s.Backup.After; r != nil {
		for fp, k := range r.Slots[slot].Keys {
			match(fp, k.Label)
		}
	}
	for fp, e := range s.Escrow.Keys {
		if e.Slot == slot {
			match(fp, e.Label)
		}
	}
	return slices.Sorted(maps.Keys(found))
}
