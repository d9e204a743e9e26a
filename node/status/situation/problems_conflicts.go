package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
)

var keysConflict = define(Kind{Code: "keys_conflict", severity: Bad, visible: noHiddenGap,
	Says: "Different keys have the same name in slot {subject}.",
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

	shared := v.sharedIDs(stays)
	for _, slot := range slices.Sorted(maps.Keys(shared)) {
		if len(names[slot]) == 0 { // a slot has one problem of a kind
			list = append(list, sharedIDProblem(slot, shared[slot]))
		}
	}
	return list
}

// sharedIDs returns, by slot, the keys that have the ID of another key of their class on one token. Only keys that stay count.
func (v *Situation) sharedIDs(stays func(slot, fp string) bool) map[string][]*coverage.KeyCoverage {
	type name struct{ slot, class, id string }
	first := make(map[name]*coverage.KeyCoverage, len(v.Coverage))
	shared := map[string][]*coverage.KeyCoverage{}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		n := name{k.Slot, k.Key.Class, k.Key.ID}
		other := first[n]
		if other == nil || n.id == "" {
			first[n] = k
			continue
		}

		together := slices.ContainsFunc(k.Holders, func(node string) bool { return slices.Contains(other.Holders, node) })
		if together && stays(k.Slot, k.Key.Fingerprint) && stays(k.Slot, other.Key.Fingerprint) {
			shared[k.Slot] = append(shared[k.Slot], other, k)
		}
	}
	return shared
}

// sharedIDProblem is only a note, because some programs give the versions of a key one ID on purpose. All of these keys are copied.
func sharedIDProblem(slot string, keys []*coverage.KeyCoverage) Problem {
	var names []string
	for _, k := range keys {
		names = append(names, KeyName(k.Key))
	}
	slices.Sort(names)

	p := keysConflict.problem("", slot).withSeverity(Info)
	p.Remedy = ""
	return p.withText("Different keys have the same ID on a token of slot %s: %s.", slot, some(slices.Compact(names))).
		addRemedy(`A program that finds keys or their certificates by ID may get the wrong one. `+
			`Unless that is intended, give one of them another ID with "keyferry keys rename".`).
		withLink(KeyFilter{Slot: slot, Text: keys[0].Key.ID}.Path("/keys"), "Show keys")
}
