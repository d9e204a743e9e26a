package readiness

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/situation"
)

const lapseInterval = 10 * time.Second

// EndLapsed has the leader take what is no longer true out of the acceptances, until ctx ends. Otherwise the acceptance from a pilot
// would cover a protection that somebody switches off years later.
func EndLapsed(ctx context.Context, n *node.Node, source *situation.Source, log *slog.Logger) {
	for retry.Sleep(ctx, lapseInterval) == nil {
		m, err := n.Member()
		if err != nil || len(m.State().Risks) == 0 || m.Cluster.Status().Leader != m.Name() {
			continue
		}

		caller := callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: m.Name()})
		for _, cmd := range lapseCommands(source.Current(m)) {
			if _, err := m.Cluster.Apply(ctx, cmd, caller); err != nil {
				log.Warn("ending an acceptance that has lapsed", "item", cmd.Risk.Item, "error", err)
				break
			}
		}
	}
}

// lapseCommands ends only what is verified to be over. During a restore, much is merely not back yet.
func lapseCommands(v *situation.Situation) (list []*commands.LapseRisk) {
	if !v.Verified() || v.Diverged() || v.State.Unfinished() || v.State.IsRehearsal() {
		return nil
	}

	s := newSurvey(v, v.Alerts())
	names := slices.Sorted(maps.Keys(v.State.Risks))
	for _, k := range kinds {
		f := s.examine(k)
		for _, name := range names {
			risk := v.State.Risks[name]
			if risk.Item != k.id || f.unconfirmed {
				continue
			}

			current := idsOf(inSlot(f.facts, risk.Slot))
			ended := slices.DeleteFunc(slices.Clone(risk.Facts), func(id string) bool { return slices.Contains(current, id) })
			if len(ended) > 0 {
				list = append(list, &commands.LapseRisk{Risk: commands.Risk{Item: k.id, Slot: risk.Slot}, Facts: ended})
			}
		}
	}
	return list
}
