// This file settles removals that may have failed. A copy of a key stops counting when an act begins to remove it. If a scan still
// finds the key after the act has ended, the node reports that, and the copy counts again.

package inventory

import (
	"context"
	"maps"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/state"
)

// unsettledRemovals returns the IDs of the removing acts that have ended and may have left their key on the token, by the key's
// fingerprint.
func (k *Keys) unsettledRemovals(label string, s *slotScan) map[string]string {
	acts := k.endedRemovals(k.h.State(), label)
	maps.DeleteFunc(acts, func(fp, _ string) bool {
		_, there := s.held[fp]
		return !there && s.held != nil
	})
	return acts
}

// endedRemovals is like unsettledRemovals, but includes the keys that the last scan has not found.
func (k *Keys) endedRemovals(state *state.State, label string) map[string]string {
	acts := state.Keys[label][k.h.Name()].UnsettledRemovals()
	maps.DeleteFunc(acts, func(_, id string) bool {
		_, running := state.Acts[id]
		return running
	})
	return acts
}

// reportSurvivors reports the acts from unsettledRemovals whose key a complete scan has found, so that these copies count again.
func (k *Keys) reportSurvivors(ctx context.Context, label string, s *slotScan, acts map[string]string) error {
	r := &commands.ReportKeys{Slot: label}
	for fp, id := range acts {
		if _, there := s.held[fp]; there {
			r.Survived = append(r.Survived, id)
		}
	}
	if len(r.Survived) == 0 {
		return nil
	}
	return k.h.Apply(ctx, r, k.h.Self())
}
