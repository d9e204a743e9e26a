package drills

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/syncpkg"
)

// Uncovered returns the keys of the cluster about which a drill says nothing: those that are newer than its backup, or were only on other
// nodes. A partial drill is compared only with the slots that it has tested.
func Uncovered(d syncpkg.Drill, partial bool, s *state.State) []catalog.Key {
	type slotKey struct{ slot, fingerprint string }
	listed := map[slotKey]bool{}
	tested := map[string]bool{}
	for _, k := range d.Keys {
		listed[slotKey{k.Slot, k.Fingerprint}] = true
		tested[k.Slot] = true
	}

	return slices.DeleteFunc(slices.Clone(catalog.OfKeys(s)), func(k catalog.Key) bool {
		_, destroyed := s.Destruction(k.Slot, k.Fingerprint)
		return destroyed || listed[slotKey{k.Slot, k.Fingerprint}] || (partial && !tested[k.Slot])
	})
}
