package inventory

import (
	"context"
	"maps"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// unsettledRemovals returns the acts, by fingerprint, that have ended and may have left their key on the token.
func (k *Keys) unsettledRemovals(label string, s *slotScan) map[string]string {
	state := k.h.State()
	acts := maps.Clone(state.Keys[label][k.h.Name()].Removing)
	maps.DeleteFunc(acts, func(fp, id string) bool {
		_, running := state.Acts[id]
		_, there := s.held[fp]
		return running || (!there && s.held != nil)
	})
	return acts
}

// reportSurvivors lets the copies count again that a complete scan has found after these acts.
func (k *Keys) reportSurvivors(ctx context.Context, label string, s *slotScan, acts map[string]string) error {
	r := &fsm.ReportKeys{Slot: label}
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
