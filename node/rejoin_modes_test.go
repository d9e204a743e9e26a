package node

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// A machine returns to a snapshot from before its slots changed their modes: first without its tokens, then with them.
func TestModesAfterSnapshot(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	ctx := t.Context()
	m := members[2]
	dir := members[2].node.cfg.Dir

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	seat := func(label string) model.Seat { return m.State().Slots[label].Seats["node3"] }
	restart := func() { reopenAll(t, members[2:]); awaitWhole(t, members); m = members[2] }
	newCustodians(t, m, "anna", "bert")
	before := map[string]string{"to-manual": model.Generated, "to-shared": model.Generated, "to-generated": model.Manual, "stored": model.Manual,
		"changed": model.Manual}
	for label, mode := range before {
		newSlot(t, members[2:], label, mode)
	}

	must(m.Slots.SetMode(ctx, console, "stored", slots.Kept, []byte(manualCode), nil))
	if seat("stored").Waits {
		t.Error("a token waits in the mode that a person has chosen")
	}

	stopAll(m)
	whole := snapshotMachines(t, m)
	data := filepath.Join(t.TempDir(), "data")
	must(exec.Command("cp", "-a", dir, data).Run())
	restart()
	nodetest.Eventually(t, "the slots open", func() bool { return len(m.Slots.Active()) == 3 })
	must(m.Slots.SetMode(ctx, console, "to-manual", model.Manual, nil, []byte(manualCode)))
	must(m.Slots.SetMode(ctx, console, "to-generated", model.Generated, []byte(manualCode), nil))
	must(m.Slots.SetMode(ctx, console, "stored", model.Manual, nil, nil))
	must(m.Slots.ChangeCode(ctx, console, "changed", []byte(manualCode), []byte(manualCode+"2")))
	if seat("changed").Waits {
		t.Error("a token waits with the code that a person has chosen")
	}

	shareWithTwo(t, m, "to-shared")
	nodetest.Eventually(t, "a node that would get no shares refuses to replace the custodians", func() bool {
		_, err := members[0].Custody.Replace(ctx, console, custody.NewCustody{Slot: "to-shared", Threshold: 2, Holders: []string{"anna", "bert"}})
		return acts.IsRefusal(err) && strings.Contains(err.Error(), "do this on node3")
	})

	stopAll(m)
	must(errors.Join(os.RemoveAll(dir), os.Rename(data, dir)))
	restart()
	nodetest.Eventually(t, "people activate the manual slot", func() bool { return m.Slots.Activate(ctx, console, "to-manual", []byte(manualCode)) == nil })
	nodetest.Eventually(t, "it is admitted, and the generated code is reported as missing", func() bool {
		return seat("to-manual").State == model.Active && !seat("to-manual").Waits && seat("to-generated").CodeRefused
	})

	stopAll(m)
	whole()
	restart()
	must(m.Slots.Activate(ctx, console, "to-generated", []byte(manualCode)))
	for label, mode := range before {
		nodetest.Eventually(t, label+" waits in its earlier mode", func() bool { return seat(label).Mode == mode && seat(label).Waits })
	}
}

// Only the side that rejoins has known a slot, and has removed it.
func TestRejoinKeepsRemovedSlot(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	code := recoveryCode(t, members[0])
	for _, m := range members {
		nodetest.Eventually(t, "all know the recovery code", func() bool { return m.State().Backup.Code.Digest() != "" })
	}

	stopAll(members[1:]...)
	rollBack := snapshotMachines(t, members[1:]...)
	reopenAll(t, members[1:])
	awaitWhole(t, members)
	m := members[0]
	newDomain(t, m)
	domain := m.State().Slots[vault].Domain.ID
	need(m.Issuing.Create(t.Context(), console, vault, issuing.NewKey{Label: "root", Kind: model.UseCA, Uncertified: true}))(t)
	need(m.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: vault, Isolated: true}, console))(t)
	need(nodetest.RemoveSlot(t.Context(), m.Slots, console, vault))(t)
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
	newSlot(t, members[:1], vault, model.Generated)

	nodetest.Eventually(t, "the slot is back with its protections", func() bool {
		slot := members[0].State().Slots[vault]
		keys := slices.Collect(members[0].State().Keys[vault]["node1"].List().Values())
		return len(keys) == 1 && keys[0].Use == model.UseCA && slot.Isolated && slot.Seats["node1"].Domain == domain
	})
	hold(t, members[0], domains.Replace, code) // needs the SO PIN
}
