package restoreflow

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestKeysThatAllTokensHadAreReleasedAgain(t *testing.T) {
	t.Parallel()
	s := withToken(withToken(restored(lostCluster(rootKey, webKey)), "node2", rootKey, webKey), "node1")
	s = withSlot(s, func(slot *model.Slot) { slot.Sync.Mode = model.OnApproval })
	s.Backup.After.Slots[slot].Keys[webKey.Fingerprint] = model.LostKey{Label: "web", Only: model.ListOf("node2")}
	if !checklist.Of(s, nil).Item(model.ItemNodes).Needs(checklist.CopyKeys) {
		t.Error("the checklist does not wait for the copy")
	}

	m := newMember(t, s)
	step := m.round().lastStep(s.Slots[slot])
	checkStep(t, step, Pending, "", "releases 1 key")
	if err := step.do(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := m.replica.commands[0].(*commands.ReleaseKeys); !slices.Equal(got.Keys, []string{rootKey.Fingerprint}) ||
		!slices.Equal(got.Nodes, []string{"node1"}) {
		t.Errorf("got %+v, want the root key for node1", got)
	}

	m.replica.state = statetest.WithInventory(s, slot, "node1", func(inv *model.Inventory) {
		inv.Released = map[string]time.Time{rootKey.Fingerprint: longAgo}
	})
	checkStep(t, m.round().lastStep(s.Slots[slot]), Pending, "", "The token lacks 1 key")
}
