package node

import (
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestSinceOpened: a slot is open since somebody opened it, whatever its module's process went through for other slots. The
// cluster knows who has closed one on purpose, until it is opened again.
func TestSinceOpened(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "first", model.Manual)
	newSlot(t, []*Member{m}, "second", model.Manual)

	view := func(label string) slots.View {
		t.Helper()
		v, err := m.Slots.One(label)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}

	before := view("first")
	if before.Since.IsZero() || !before.Since.Equal(before.Opened) || before.By != "console/root" {
		t.Fatalf("the first slot is open since %v, by %s; it was opened %v", before.Since, before.By, before.Opened)
	}
	if err := m.Slots.Deactivate(t.Context(), console, "second"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the cluster knows who closed it", func() bool { return m.State().Slots["second"].Seats["node1"].ClosedBy == "console/root" })
	closed := view("second").Since
	if err := m.Slots.Activate(t.Context(), console, "second", []byte(manualCode)); err != nil { // with a new process of the module
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the cluster knows that it is open", func() bool {
		seat := m.State().Slots["second"].Seats["node1"]
		return seat.ClosedBy == "" && seat.State == model.Active
	})

	if v := view("second"); !v.Since.After(closed) || v.ClosedBy != "" {
		t.Errorf("the second slot is open since %v, and was closed at %v by %q", v.Since, closed, v.ClosedBy)
	}

	pid := m.node.modules[0].PID()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the module runs again", func() bool {
		now := m.node.modules[0].PID()
		return now != 0 && now != pid && view("first").State == model.Active
	})

	if after := view("first"); !after.Since.Equal(before.Since) || after.By != before.By {
		t.Errorf("the first slot is open since %v by %s; it was %v by %s", after.Since, after.By, before.Since, before.By)
	}
}

// A person's action waits for the node's own check of the token, which takes seconds on a slow HSM.
func TestDeactivateDuringCheck(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, misbehaving(t, "node1", &faulty))[0]
	newSlot(t, []*Member{m}, "demo", model.Manual)
	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjectsInit", Slot: slotID(t, m, "demo"), Do: hsmtest.Slow, Value: 4000, Once: true})
	m.Slots.Reattest(m.node.cfg.Modules[0].Name)
	nodetest.Eventually(t, "the check has begun", faulty.Happened)
	if err := m.Slots.Deactivate(t.Context(), console, "demo"); err != nil {
		t.Fatal(err)
	}
}
