package node

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// other is the other one of two.
func other(members []*Member, m *Member) *Member {
	if m == members[0] {
		return members[1]
	}
	return members[0]
}

// looked waits until a node has looked once more what there is to send, and has sent it.
func looked(t testing.TB, m *Member) {
	t.Helper()
	for range 2 { // a look that was under way ends with the first
		m.Sync.Nudge()
		nodetest.Eventually(t, m.Name()+" looks what there is to send", func() bool {
			return m.Sync.Idle()
		})
	}
}

// TestClockOff sets the clock of a node ten minutes back, and then ahead. Nothing is sent that the other would refuse, and
// the keys go as soon as the clock is right.
func TestClockOff(t *testing.T) {
	t.Parallel()
	var off atomic.Int64
	members := newCluster(t, 2, func(c *Config) {
		if c.Name == "node2" {
			c.Now = func() time.Time { return time.Now().Add(time.Duration(off.Load())) }
		}
	})
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	for i, wrong := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		off.Store(int64(wrong))
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" sees that a clock is off", func() bool { return m.Peers.Seen(other(members, m).Name()).Clock.Past(syncpkg.MaxSkew) })
		}
		before := len(members[0].State().Packages)
		for _, m := range members {
			label := fmt.Sprintf("%s %v", m.Name(), wrong)
			newKey(t, m, "demo", ecKey(label))
			for _, o := range members {
				waitFor(t, o, label, m.Name(), coverage.Present)
			}
		}
		for _, m := range members {
			looked(t, m)
		}
		if made := len(members[0].State().Packages) - before; made > 0 {
			t.Errorf("%d packages were made that nobody can take", made)
		}
		off.Store(0)
		travelled(t, members, "demo", 2*i+2)
	}
}
