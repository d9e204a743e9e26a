package node

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Of two nodes, the one that stays no longer connects to the other once the removal is applied. It must not need the other's
// vote if it pauses just then.
func TestPauseAfterRemoval(t *testing.T) {
	t.Parallel()
	var paused atomic.Bool
	pause := sync.OnceFunc(func() {
		time.Sleep(2 * nodetest.Heartbeat)
		paused.Store(true)
	})

	members := newCluster(t, 2, func(c *Config) {
		c.Fault = func(point string) {
			if point == "membership: remove" {
				pause()
			}
		}
	})

	stays := members[0]
	nodetest.Eventually(t, "both nodes vote", func() bool { return len(stays.Cluster.Status().Voters) == 2 })
	if err := stays.Remove(t.Context(), console, "node2"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the leader has paused", paused.Load)
	nodetest.Eventually(t, "node1 leads alone", func() bool {
		s := stays.Cluster.Status()
		return s.Quorum && slices.Equal(s.Voters, []string{"node1"}) && len(s.Standbys) == 0
	})

	if _, err := stays.Cluster.Apply(t.Context(),
		&commands.RecordNote{Actor: stays.self().Actor, Act: model.NoteSyslogGap, Object: "node/node1", Result: model.Done},
		stays.self()); err != nil {
		t.Error(err)
	}
}
