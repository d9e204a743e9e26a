package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

var keysConflict = define(Kind{Code: "keys_conflict", severity: Bad, visible: noHiddenGap,
	Says: "Nodes have different keys under the same name in slot {subject}.",
	remedy: "Applications get another key on each side, and copying cannot correct that. " +
		`Give one of them a new label and ID with "keyferry keys rename", or destroy it. "keyferry keys list --show differs --why" has the fingerprints.`})

// conflictProblems reports, for each slot, the keys whose ID or label belongs to another key on some node.
func (v *Situation) conflictProblems() (list []Problem) {
	var differing []*coverage.KeyCoverage
	leaving := map[slotKey]bool{}
	for i := range v.Coverage {
		if k := &v.Coverage[i]; k.Leaves() {
			leaving[slotKey{k.Slot, k.Key.Fingerprint}] = true
		} else if len(k.Others) > 0 && k.Accepted == nil {
			differing = append(differing, k)
		}
	}

	// A key that is being deleted or destroyed is in no conflict: the other key replaces it, as intended.
	stays := func(slot, fp string) bool {
		_, ordered := v.State.Destruction(slot, fp)
		return !ordered && !leaving[slotKey{slot, fp}]
	}

	names := map[string][]string{}
	path := map[string]string{}
	for _, k := range differing {
		for _, other := range slices.Sorted(maps.Values(k.Others)) {
			if stays(k.Slot, k.Key.Fingerprint) && stays(k.Slot, other) {
				names[k.Slot] = append(names[k.Slot], KeyName(k.Key))
				path[k.Slot] = paths.Conflict(k.Slot, k.Key.Fingerprint, other)
			}
		}
	}

	for _, slot := range slices.Sorted(maps.Keys(names)) {
		slices.Sort(names[slot])
		list = append(list, keysConflict.problem("", slot).withLink(path[slot], "Compare keys").
			withText("Nodes have different keys under the same name in slot %s: %s.", slot, some(slices.Compact(names[slot]))))
	}
	return list
}
