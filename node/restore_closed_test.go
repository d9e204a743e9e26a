package node

import (
	"bytes"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// The node closes the slot once, without waiting for the rest of the checklist.
func TestRestoreClosesASlotAgain(t *testing.T) {
	t.Parallel()
	const slotCode = "code-of-the-root"
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	create := func(m *Member) {
		t.Helper()
		must(nil, m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "root", Mode: model.Manual, Code: []byte(slotCode)}))
	}
	closed := func(m *Member) bool { return m.State().Slots["root"].Seats[m.Name()].ClosedBy != "" }

	old := newCluster(t, 1)[0]
	create(old)
	must(nil, old.Slots.Deactivate(t.Context(), console, "root"))
	nodetest.Eventually(t, "the cluster knows that the slot is closed", func() bool { return closed(old) })
	file, code := saved(t, old)
	old.node.Close()

	first := open(t, testConfig(t, t.TempDir(), "node7"))
	must(first.Entrance().Backup().Take(bytes.NewReader(file)))
	must(nil, first.Restore(t.Context(), console.Actor, []byte(code), anna))
	m := first.member
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	create(m)
	nodetest.Eventually(t, "the slot is closed again", func() bool { return closed(m) })

	must(nil, m.Slots.Activate(t.Context(), console, "root", []byte(slotCode)))
	nodetest.Eventually(t, "the checklist asks to close the slot", func() bool {
		return checklist.Of(m.State(), nil).Item(model.ItemClosed).Needs(checklist.Deactivate)
	})
	nodetest.Settle(t, m)
	if closed(m) {
		t.Error("the node has closed the slot that a person has activated")
	}
}
