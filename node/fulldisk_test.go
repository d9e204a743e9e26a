package node

import (
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestFullDisk fills the disk of a receiver, and then that of a sender. The others go on, the node says what is wrong, and
// the keys arrive when there is room.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	disks := map[string]hsmtest.Disk{}
	members := newCluster(t, 3, func(c *Config) { disks[c.Name] = hsmtest.NewDisk(t, c.Dir, 64) })
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	newKey(t, members[0], "demo", ecKey("before"))
	travelled(t, members, "demo", 1)
	defer func() {
		for _, m := range members {
			for _, k := range m.Keys.Coverage() {
				t.Logf("%s says of %s: %v %v", m.Name(), k.Key.Label, k.Nodes, k.Reasons)
			}
		}
	}()
	for i, name := range []string{"node2", "node1"} { // the receiver, then the sender
		disks[name].Fill(t)
		label := name + " is full"
		newKey(t, members[0], "demo", ecKey(label))
		nodetest.Eventually(t, "node3 knows what is wrong", func() bool { return members[2].Peers.Seen(name).Health.DiskFull })
		if name == "node2" {
			waitFor(t, members[2], label, "node3", coverage.Present)
		}
		disks[name].Free(t)
		travelled(t, members, "demo", 2+i)
		for _, m := range members {
			if o, err := m.Sync.Here(t.Context(), "demo"); err != nil || o.Loose != 0 || len(o.Keys) != 3+i {
				t.Errorf("%s: %d keys, %d loose objects, %v", m.Name(), len(o.Keys), o.Loose, err)
			}
			if halves, _ := filepath.Glob(filepath.Join(m.node.cfg.Dir, "packages", ".*")); len(halves) > 0 {
				t.Errorf("left on the disk: %v", halves)
			}
		}
	}
}
