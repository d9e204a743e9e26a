package node

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A stand-in for the disk of node2 refuses snapshots for a while. The other node learns of that, and of its end.
func TestFailedSnapshotIsKnownToOthers(t *testing.T) {
	t.Parallel()
	var refuses atomic.Bool
	members := newCluster(t, 2, func(c *Config) {
		c.SnapshotEvery = 100 * time.Millisecond
		name := c.Name
		c.Write = func(place string, write func() error) error {
			if name == "node2" && place == "snapshot" && refuses.Load() {
				return errors.New("the quota is exceeded")
			}
			return write()
		}
	})
	reason := func() string { return members[0].Peers.Seen("node2").Health.SnapshotError }

	refuses.Store(true)
	newSlot(t, members, "ca", model.Generated)
	nodetest.Eventually(t, "node1 knows why node2 saves no snapshot", func() bool { return strings.Contains(reason(), "quota") })

	refuses.Store(false)
	nodetest.Eventually(t, "node1 knows that node2 has saved one", func() bool { return reason() == "" })
}
