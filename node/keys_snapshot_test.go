package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A snapshotCluster has three nodes with the keys "old" and "other", and a snapshot of the machine of node1.
type snapshotCluster struct {
	retiring
	fp       string // of the key "old"
	other    string // the fingerprint of the key "other"
	data     string // the data directory in the snapshot
	rollBack func()
}

func newSnapshotCluster(t *testing.T) snapshotCluster {
	t.Helper()
	c := snapshotCluster{retiring: newRetiring(t, 3), data: filepath.Join(t.TempDir(), "data")}
	prints := c.make("old", "other")
	c.fp = prints[0]
	c.other = prints[1]
	c.program.Close()

	stopAll(c.members[0])
	c.rollBack = snapshotMachines(t, c.members[0])
	copyData(t, c.data, c.members[0].node.cfg.Dir)
	c.start(t, c.members[:1])
	awaitWhole(t, c.members)
	return c
}

// start starts nodes again, and activates their slot.
func (c snapshotCluster) start(t *testing.T, members []*Member) {
	t.Helper()
	reopenAll(t, members)
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" has activated the slot", func() bool {
			return m.Slots.Activate(t.Context(), console, "zones", []byte(manualCode)) == nil
		})
	}
}

// relabel has a program change the label of a key on the token of node1.
func (c snapshotCluster) relabel(t *testing.T, id, label string) {
	t.Helper()
	program := hsmtest.NewForeign(t, hsm.Config{Path: c.module.Path, Env: c.module.Env}, "zones", manualCode)
	defer program.Close()
	program.Relabel([]byte(id), label)
}

// rename renames the key "old" on node1, and waits for the other nodes.
func (c snapshotCluster) rename(t *testing.T, label string) {
	t.Helper()
	if err := c.members[0].Keys.Rename(t.Context(), console, "zones", c.fp, inventory.NewNames{Label: label}); err != nil {
		t.Fatal(err)
	}
	c.expect(t, label)
}

// expect waits until node1 has reported its token, and all nodes have come to rest with a label for the key "old".
func (c snapshotCluster) expect(t *testing.T, label string) {
	t.Helper()
	c.expectOf(t, c.fp, label)
}

// expectOf is expect for any key.
func (c snapshotCluster) expectOf(t *testing.T, fp, label string) {
	t.Helper()
	awaitWhole(t, c.members)
	nodetest.Eventually(t, "node1 has read its token", func() bool { return c.members[0].Keys.Look(t.Context(), "zones") == nil })
	nodetest.Settle(t, c.members...)
	nodetest.Eventually(t, "all nodes call the key "+label, func() bool {
		for _, m := range c.members {
			if c.state().Keys["zones"][m.Name()].List().Get(fp).Label != label {
				return false
			}
		}
		return true
	})
}

// A machine that returns to a snapshot takes the current names. Afterwards, a program on that machine is followed again.
func TestSnapshotOfAMachineFollows(t *testing.T) {
	t.Parallel()
	c := newSnapshotCluster(t)
	c.rename(t, "new")

	stopAll(c.members[0])
	c.rollBack()
	c.start(t, c.members[:1])
	c.expect(t, "new")

	c.relabel(t, "old", "old")
	c.expect(t, "old")
}

// Changes that a machine finds before it has caught up do not hide that it has returned to a snapshot.
func TestChangesAfterASnapshotWithoutMajority(t *testing.T) {
	t.Parallel()
	c := newSnapshotCluster(t)
	c.rename(t, "new")

	stopAll(c.members...)
	c.rollBack()
	c.start(t, c.members[:1])
	for i := range 3 {
		c.relabel(t, "other", fmt.Sprint("other ", i))
		if err := c.members[0].Keys.Look(t.Context(), "zones"); !errors.Is(err, model.NoLeader) {
			t.Fatalf("a scan without a majority: %v", err)
		}
	}

	c.start(t, c.members[1:])
	c.expect(t, "new")
	c.expectOf(t, c.other, "other 2") // the snapshot cannot explain that name
}

// A key leaves the token of node1, and returns under another name. The snapshot still has it under the old one.
func TestSnapshotFromBeforeAKeyReturned(t *testing.T) {
	t.Parallel()
	c := newSnapshotCluster(t)
	second := c.members[1]
	err := errors.Join(c.members[0].Keys.RemoveHere(t.Context(), console, "zones", c.fp, "old"),
		second.Keys.Rename(t.Context(), console, "zones", c.fp, inventory.NewNames{Label: "new"}))
	if err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 has reported a revision", func() bool { return c.state().Keys["zones"]["node1"].Revision > 0 })
	nodetest.Eventually(t, "node3 has the new name", func() bool { return c.state().Keys["zones"]["node3"].List().Get(c.fp).Label == "new" })
	if err := second.Keys.Restore(t.Context(), console, "zones", "node1", []string{c.fp}); err != nil {
		t.Fatal(err)
	}
	c.expect(t, "new")

	stopAll(c.members[0])
	c.rollBack()
	c.start(t, c.members[:1])
	c.expect(t, "new")
}

// Only the data directory returns to a snapshot, as with a network HSM. What a program has changed meanwhile is followed.
func TestSnapshotWithoutTheToken(t *testing.T) {
	t.Parallel()
	for name, sinceSnapshot := range map[string]func(*testing.T, snapshotCluster){
		"after a rename": func(t *testing.T, c snapshotCluster) { c.rename(t, "new") },
		"after a new key": func(t *testing.T, c snapshotCluster) {
			newKey(t, c.members[0], "zones", ecKey("later"))
			c.everywhere("later")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSnapshotCluster(t)
			sinceSnapshot(t, c)

			stopAll(c.members[0])
			copyData(t, c.members[0].node.cfg.Dir, c.data)
			c.relabel(t, "old", "by a program")
			c.start(t, c.members[:1])
			c.expect(t, "by a program")
		})
	}
}

// ownKey returns the key on the token of node1 whose label has the mark.
func (c snapshotCluster) ownKey(t *testing.T) hsm.Key {
	t.Helper()
	token := need(c.members[0].Slots.Token("zones"))(t)
	keys := need(token.Objects(t.Context(), 0, true))(t).Keys
	i := slices.IndexFunc(keys, func(k hsm.Key) bool { return identity.IsOwn(k.ID) })
	if i < 0 {
		t.Fatal("the token has no key of Keyferry")
	}
	return keys[i]
}

// Only the data directory returns, and the token has no mark for the last change. A program's change to another key is still followed.
func TestSnapshotWithoutTheTokenOrItsLastMark(t *testing.T) {
	t.Parallel()
	for name, marked := range map[string][]string{"no mark since": nil, "a mark for an earlier change": {"earlier"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSnapshotCluster(t)
			for _, label := range marked {
				c.rename(t, label)
			}
			own := c.ownKey(t)
			c.rename(t, "new")

			stopAll(c.members...)
			copyData(t, c.members[0].node.cfg.Dir, c.data)
			c.relabel(t, string(own.ID), own.Label) // as if the HSM had refused the last mark
			c.relabel(t, "other", "by a program")
			c.start(t, c.members[:1])
			c.start(t, c.members[1:])
			c.expectOf(t, c.other, "by a program")
			c.expect(t, "new")
		})
	}
}
