package keysync

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// settleTime bounds the wait for self-tests of HSMs. They take seconds, and a user who just created a slot should not have to retry.
const settleTime = 20 * time.Second

// settle waits until the wrapping scheme is known for the named nodes, or for all reachable ones. The plan refuses nodes whose
// scheme is still unknown after settleTime.
func (y *Builder) settle(ctx context.Context, slot string, to []string) {
	acts.AwaitState(ctx, y.h.Cluster, settleTime, func(s *cluster.State) bool {
		names := to
		if len(names) == 0 {
			names = slices.Collect(maps.Keys(s.Slots[slot].Seats))
		}
		return !slices.ContainsFunc(names, func(node string) bool {
			return node != y.h.Name() && y.around.Peers.Seen(node).Answers && coverage.Settling(s.Slots[slot], y.h.Name(), node)
		})
	})
}
