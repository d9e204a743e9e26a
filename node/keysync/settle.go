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

// settleTime is how long a package waits for HSMs that are being tested. A self-test takes seconds, and somebody who has just
// created a slot should not have to ask again.
const settleTime = 20 * time.Second

// settle waits until it is known how keys get to the named nodes, or to all that answer. What is still unknown after settleTime
// is for the plan to refuse.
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
