package restoreflow

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestKeysThatAllTokensHadAreReleasedAgain(t *testing.T) {
	t.Parallel()
	s := withToken(withToken(restored(lostCluster(rootKey, webKey)), "node2", rootKey, webKey), "node1")
	s = withSlot(s, func(slot *fsm.Slot) { slot.Sync.Mode = fsm.OnApproval })
	s.Backup.After.Slots[slot].Keys[webKey.Fingerprint] = fsm.LostKey{Label: "web", Only: fsm.ListOf("node2")}
	if !checklist.Of(s, nil).Item(fsm.ItemNodes).Needs(checklist.CopyKeys) {
		t.Error("the checklist does not wait for the copy")
	}

	m := newMember(t, s)
	step := m.round().lastStep(s.Slots[slot])
	checkStep(t, step, Pending, "", "releases 1 key")
	if err := step.do(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := m.replica.commands[0].(*fsm.ReleaseKeys); !slices.Equal(got.Keys, []string{rootKey.Fingerprint}) || !slices.Equal(got.Nodes, []string{"node1"}) {
		t.Errorf("got %+v, want the root key for node1", got)
	}

	m.replica.state = statetest.WithInventory(s, slot, "node1", func(inv *fsm.Inventory) {
		inv.Released = map[string]time.Time{rootKey.Fingerprint: longAgo}
	})
	checkStep(t, m.round().lastStep(s.Slots[slot]), Pending, "", "The token lacks 1 key")
}
