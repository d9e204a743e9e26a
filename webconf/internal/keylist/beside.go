// This file has what a list of keys says about the keys that it may not show.

package keylist

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

// Apart returns a short text for each of the shown keys whose label another key of its slot has: its ID, or its fingerprint if their IDs
// begin alike.
func Apart(s *situation.Situation, shown []Key) map[*coverage.KeyCoverage]string {
	type label struct{ slot, text string }
	ids := map[label][]string{}
	for _, k := range shown {
		ids[label{k.Slot, k.Key.Label}] = nil
	}

	short := func(digits string) string { return fmt.Sprintf("%.16s", digits) }
	for i := range s.Coverage {
		k := &s.Coverage[i]
		l := label{k.Slot, k.Key.Label}
		if _, wanted := ids[l]; wanted && l.text != "" { // a key without a label is listed under its ID
			ids[l] = append(ids[l], short(k.Key.ID))
		}
	}

	apart := map[*coverage.KeyCoverage]string{}
	for _, k := range shown {
		all := ids[label{k.Slot, k.Key.Label}]
		id := short(k.Key.ID)
		switch {
		case len(all) < 2:
		case id == "" || slices.Contains(all[slices.Index(all, id)+1:], id):
			apart[k.KeyCoverage] = "fingerprint " + short(k.Key.Fingerprint)
		case id != k.Key.ID:
			apart[k.KeyCoverage] = "ID " + id + "…"
		default:
			apart[k.KeyCoverage] = "ID " + id
		}
	}
	return apart
}

// AcceptedGaps counts the keys that a filter for gaps leaves out only because they are accepted.
func AcceptedGaps(s *situation.Situation, f situation.KeyFilter) (n int) {
	if f.Show != situation.ShowGaps {
		return 0
	}
	for i := range s.Coverage {
		k := &s.Coverage[i]
		if (f.Slot == "" || k.Slot == f.Slot) && k.AcceptedGap(f.Node) && situation.KeyMatches(k.Key, f.Text) {
			n++
		}
	}
	return n
}
