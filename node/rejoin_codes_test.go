package node

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// shareWithTwo gives the token of a node a new code of anna and bert, and waits until the node has stored their shares.
func shareWithTwo(t *testing.T, m *Member, label string) {
	t.Helper()
	generation := m.State().Slots[label].NextGeneration()
	if err := m.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: label, Threshold: 2, Holders: []string{"anna", "bert"},
		Nodes: []string{m.Name()}}); err != nil {
		t.Fatal(err)
	}

	if m.State().Slots[label].Seats[m.Name()].Mode == model.Manual {
		if err := m.Slots.Activate(t.Context(), console, label, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}
	}

	together(t, func() bool { return shared(m, []*Member{m}, label, generation) }, func() { come(t, m, "anna"); come(t, m, "bert") })
	nodetest.Eventually(t, "the node has the shares", func() bool {
		r, _ := store.Get[struct{ Carried commands.CarrySeat }](m.node.store, store.Seats, label)
		return len(r.Carried.Splits) == 1 && r.Carried.Splits[0].Generation == generation
	})
}

func openWithTwo(t *testing.T, m *Member, label string) {
	t.Helper()
	nodetest.Eventually(t, "the custodians activate "+label, func() bool {
		if len(m.Custody.Needs()) > 0 {
			come(t, m, "anna")
			come(t, m, "bert")
		}
		return m.Slots.IsOpen(label)
	})
}

// Each side enrolls the same custodians, and creates a first shared code. Only node1 knows a slot with a domain.
func TestRejoinCarriesWhatOpensTokens(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	code := recoveryCode(t, members[0])
	newSlot(t, members[:2], "root", model.Generated)
	stopAll(members[1:]...)
	rollBack := snapshotMachines(t, members[1:]...)
	reopenAll(t, members[1:])
	awaitWhole(t, members)
	newCustodians(t, members[0], "anna", "bert")
	shareWithTwo(t, members[0], "root")
	newDomain(t, members[0])
	if _, err := members[0].Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: vault, Isolated: true}, console); err != nil {
		t.Fatal(err)
	}

	domain := members[0].State().Slots[vault].Domain.ID
	stopAll(members...)
	rollBack()
	reopenAll(t, members[1:])
	nodetest.Eventually(t, "node2 and node3 make a change", func() bool { return members[1].SetVote(t.Context(), console, "node3", true) == nil })
	newCustodians(t, members[1], "anna", "bert")
	shareWithTwo(t, members[1], "root")
	reopenAll(t, members[:1])
	nodetest.Eventually(t, "node1 differs", func() bool { return members[0].Peers.Seen("node2").Obstacle == acts.Diverged })
	rejoined(t, members[:1])
	stopAll(members[0])
	reopenAll(t, members[:1])
	awaitWhole(t, members)
	one := members[0]
	two := members[1]
	openWithTwo(t, one, "root")
	nodetest.Eventually(t, "the domain is back", func() bool { return one.State().Slots[vault].Seats["node1"].Domain == domain })
	if !one.State().Slots[vault].Isolated {
		t.Error("the slot is no longer isolated")
	}
	hold(t, one, domains.Replace, code) // needs the SO PIN

	if err := removeLosing(t, one, "node2"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 knows that it was removed", func() bool { return !two.Removed().IsZero() })
	if err := two.Leave(); err != nil {
		t.Fatal(err)
	}
	two.node.Close()
	openWithTwo(t, joinAnew(t, one, open(t, two.node.cfg)), "root")
}

func TestCodesAfterSnapshot(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	m := members[2]
	dir := members[2].node.cfg.Dir

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	code := recoveryCode(t, m)
	newCustodians(t, m, "anna", "bert")
	for _, label := range []string{"ca", "shared", "reshared"} {
		newSlot(t, members[2:], label, model.Generated)
	}

	newSlot(t, members[2:], "manual", model.Manual)
	shareWithTwo(t, m, "reshared")
	first := backupOf(t, m)
	stopAll(m)
	whole := snapshotMachines(t, m)
	data := filepath.Join(t.TempDir(), "data")
	must(exec.Command("cp", "-a", dir, data).Run())
	restart := func() { reopenAll(t, members[2:]); awaitWhole(t, members); m = members[2] }
	restart()
	must(m.Slots.Rotate(t.Context(), console, "ca"))
	second := backupOf(t, m)
	must(m.Slots.Rotate(t.Context(), console, "ca"))
	newSlot(t, members[2:], "later", model.Generated)
	shareWithTwo(t, m, "shared")
	shareWithTwo(t, m, "reshared")
	last := backupOf(t, m)
	stopAll(m)
	must(errors.Join(os.RemoveAll(dir), os.Rename(data, dir)))
	restart()
	nodetest.Eventually(t, "the token that waits for its custodians is shown as shared", func() bool {
		v, _ := m.Slots.One("shared")
		return v.AuthMode() == model.Shared
	})
	openWithTwo(t, m, "shared")
	openWithTwo(t, m, "reshared")

	nodetest.Eventually(t, "two codes are missing", func() bool {
		return m.State().Slots["ca"].Seats["node3"].CodeRefused && m.State().Slots["later"].Seats["node3"].CodeRefused
	})

	restore := func(file []byte, label string) error {
		return m.Restores.RestoreCode(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), label)
	}

	for _, c := range []struct {
		file []byte
		want string
	}{{first, "not tried again"}, {second, "tried once"}, {second, "not tried again"},
		{backupOf(t, m), "no other"}, {backupOf(t, members[0]), "only in its own"}} {
		if err := restore(c.file, "ca"); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("want %q: %v", c.want, err)
		}
	}

	must(errors.Join(restore(last, "ca"), restore(last, "later")))
	stopAll(m)
	restart()
	nodetest.Eventually(t, "both open after a restart", func() bool { return m.Slots.IsOpen("ca") && m.Slots.IsOpen("later") })

	shareWithTwo(t, m, "manual")
	stopAll(m)
	whole() // now the token has a code whose shares the cluster has dropped
	restart()
	openWithTwo(t, m, "reshared")
	nodetest.Eventually(t, "the shared code that a manual token has refused is not tried again", func() bool {
		if len(m.Custody.Needs()) > 0 {
			come(t, m, "anna")
			come(t, m, "bert")
		}
		return m.State().Slots["manual"].Seats["node3"].Mode == model.Manual && len(m.Custody.Needs()) == 0
	})
	must(m.Slots.Activate(t.Context(), console, "manual", []byte(manualCode)))
}

// The node's data goes back, and its HSM does not. No other node remembers the newer slot.
func TestSlotThatOnlyABackupKnows(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	code := recoveryCode(t, members[0])
	dir := members[0].node.cfg.Dir
	data := filepath.Join(t.TempDir(), "data")

	restart := func(between func() error) *Member {
		stopAll(members...)
		if err := between(); err != nil {
			t.Fatal(err)
		}
		reopenAll(t, members)
		awaitWhole(t, members)
		return members[0]
	}

	m := restart(exec.Command("cp", "-a", dir, data).Run)
	newDomain(t, m)
	if _, err := m.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: vault, Isolated: true}, console); err != nil {
		t.Fatal(err)
	}

	domain := m.State().Slots[vault].Domain.ID
	file := backupOf(t, m)
	m = restart(func() error { return errors.Join(os.RemoveAll(dir), os.Rename(data, dir)) })
	if err := m.Restores.RestoreCode(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), vault); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the slot is back with its protections", func() bool {
		slot := m.State().Slots[vault]
		return m.Slots.IsOpen(vault) && slot.Isolated && slot.Seats["node1"].Domain == domain
	})
}

// Only node1 has seen the relock, after which people may have destroyed the first recovery code.
func TestRejoinKeepsRelockedDomain(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	relock := func(previous string) string {
		m := members[0]
		shown, err := m.Backups.NewCode(console.Actor, true)
		if err = errors.Join(err, m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(shown))); err != nil {
			t.Fatal(err)
		}
		hold(t, m, domains.Relock, string(shown), func(q *domains.Request) { q.Previous = []byte(previous) })
		return string(shown)
	}

	first := recoveryCode(t, members[0])
	newDomain(t, members[0])
	awaitWhole(t, members)
	for _, m := range members {
		nodetest.Eventually(t, "all know the domain", func() bool { return m.State().Slots[vault].Domain.ID != "" })
	}

	stopAll(members[1:]...)
	rollBack := snapshotMachines(t, members[1:]...)
	reopenAll(t, members[1:])
	awaitWhole(t, members)
	second := relock(first)
	stopAll(members...)
	rollBack()
	reopenAll(t, members[1:])
	nodetest.Eventually(t, "node2 and node3 make a change", func() bool { return members[1].SetVote(t.Context(), console, "node3", true) == nil })
	reopenAll(t, members[:1])
	nodetest.Eventually(t, "node1 differs", func() bool { return members[0].Peers.Seen("node2").Obstacle == acts.Diverged })
	rejoined(t, members[:1])
	stopAll(members[0])
	reopenAll(t, members[:1])
	awaitWhole(t, members)
	nodetest.Eventually(t, "the cluster has both seals", func() bool {
		return members[0].State().Slots[vault].Domain.Sealed.Carried != nil && members[0].Slots.IsOpen(vault)
	})
	hold(t, members[0], domains.Replace, relock(second)) // needs the SO PIN
}
