package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// takeAgain removes the slot from node1, and creates it there with the same token.
func (r retiring) takeAgain(t *testing.T) {
	t.Helper()
	m := r.members[0]
	seat := r.state().Slots["zones"].Seats["node1"]
	if _, err := nodetest.RemoveSlot(t.Context(), m.Slots, console, "zones"); err != nil {
		t.Fatal(err)
	}

	n := slots.NewSlot{Label: "zones", Mode: model.Manual, Code: []byte(manualCode), Serial: seat.Serial, SendKeys: true}
	if err := m.Slots.Create(t.Context(), console, n); err != nil {
		t.Fatal(err)
	}

	if r.state().Slots["zones"].Seats["node1"].Waits {
		if _, err := m.Cluster.Apply(t.Context(), &commands.AdmitSeat{Slot: "zones", Node: "node1", Serial: seat.Serial}, console); err != nil {
			t.Fatal(err)
		}
	}
}

// wipe removes all objects from the slot's token on node1. The name of its directory ends with its serial number.
func (r retiring) wipe(t *testing.T) {
	t.Helper()
	dir := r.copied(t)
	serial := r.state().Slots["zones"].Seats["node1"].Serial
	objects, err := filepath.Glob(filepath.Join(dir, "*"+serial[len(serial)-12:], "*-*.object"))
	if err != nil || len(objects) == 0 {
		t.Fatalf("token %s has no objects: %v", serial, err)
	}
	for _, file := range objects {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	r.exchange(t, dir)
}

// TestWipedTokenGetsItsKeys empties a token twice, and takes it into the slot again. Only the wipe makes it a new token.
func TestWipedTokenGetsItsKeys(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	deleted := r.make("deleted")[0]
	travellers(t, r.members[0], "zones", model.SyncPolicy{Mode: model.Automatic})
	r.program.Delete([]byte("deleted"))
	r.gone(deleted)
	r.takeAgain(t)

	travellers(t, r.members[0], "zones", model.SyncPolicy{Mode: model.Automatic, Deletions: 5})
	wiped := r.make("wiped")[0]
	r.wipe(t)
	if g := r.gone(wiped); !g.Due.IsZero() {
		t.Errorf("the other node is about to follow the wipe: %+v", g)
	}

	r.takeAgain(t)
	waitFor(t, r.members[0], "wiped", "node1", coverage.Present)
	nodetest.CatchUp(t, r.members[0], r.members[1])
	if _, removed := r.state().Keys["zones"]["node1"].Gone[deleted]; !removed || r.has("node1", deleted) {
		t.Error("the deleted key may come back to node1")
	}
	if !r.has("node2", deleted) || !r.has("node2", wiped) {
		t.Error("node2 has lost a key")
	}
}
