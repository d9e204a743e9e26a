// This file chooses the keys that a scan compares with the cluster's list, so that a new key costs the same among few and among many.

package inventory

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// unsettled returns the keys that may differ between a scan and the cluster's list, as each of the two has them. The caller holds s.scanMu.
func (k *Keys) unsettled(state *state.State, label string, s *slotScan) (found, listed map[string]model.Held) {
	// In these cases, the report of any key may depend on other nodes or on earlier listings.
	if !s.agreed || s.gaps.incomplete {
		s.comparison.Reset()
	}
	return s.comparison.Open(s.held, state.Keys[label][k.h.Name()], k.pinned(label, s))
}

// settle notes the result of comparing the unsettled keys. An incomplete listing settles none, because it leaves out doubtful ones.
func (s *slotScan) settle(found, listed map[string]model.Held, reports []*commands.ReportKeys) {
	if !s.gaps.incomplete {
		s.comparison.Settle(found, listed, reports)
	}
}

// pinned returns the keys to whose report this node adds something that neither the token nor the list shows: see forReport.
func (k *Keys) pinned(label string, s *slotScan) []string {
	prints := slices.Collect(maps.Keys(s.changes))
	prints = slices.AppendSeq(prints, maps.Keys(s.undecided))
	prints = append(prints, k.history.obstructedIn(label)...)

	k.mu.Lock()
	defer k.mu.Unlock()
	for fp, in := range k.intended {
		if !in.reported[label] {
			prints = append(prints, fp)
		}
	}
	return prints
}

// obstructedIn returns the keys of a slot that its token has refused to wrap.
func (d *scanHistory) obstructedIn(slot string) (prints []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k := range d.stuck {
		if k.slot == slot {
			prints = append(prints, k.fingerprint)
		}
	}
	return prints
}
