package acts

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// AwaitState returns the first state for which done reports true. After limit, or when ctx ends, it returns the current state.
func AwaitState(ctx context.Context, r Replica, limit time.Duration, done func(*cluster.State) bool) *cluster.State {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		s, changed := r.Watch()
		if done(s) || ctx.Err() != nil {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
