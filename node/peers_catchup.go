package node

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// indexHeader carries the log index that the asking node has applied.
const indexHeader = "Keyferry-Index"

// lagLimit limits the wait for that index. A follower usually lags by 100 ms at most.
const lagLimit = time.Second

// withCatchUp delays a request until this node has applied the asking node's index, and so knows of a new signing client, for example.
// A node that cannot catch up answers from its own state: the index decides nothing else.
func (p *Peers) withCatchUp(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if index, err := strconv.ParseUint(r.Header.Get(indexHeader), 10, 64); err == nil {
			acts.AwaitState(r.Context(), p.m.Cluster, lagLimit, func(s *state.State) bool { return s.Index >= index })
		}
		next.ServeHTTP(w, r)
	})
}

// CatchUp waits until this node has applied all that the leader has committed, and reports whether it has.
func (m *Member) CatchUp(ctx context.Context) bool { return m.replica.CatchUp(ctx) }
