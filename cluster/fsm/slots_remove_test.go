package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A node leaves a slot: nothing of it is counted or waited for any more. What was removed from its token is not sent there
// when the same token comes back, and does not keep keys from another token.
func TestLeaveSlot(t *testing.T) {
	s := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)...)
	both := []model.Held{testHeld("key-1"), testHeld("key-2")}
	s = play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: both, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: both, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}},
		step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-2", Label: "ca-2026"}},
		step{"node1", anna, &commands.RecordPackage{Package: testPackage("pkg-1", "node2", "node3")}})
	left := play(t, s, step{"node2", daemon2, &commands.LeaveSlot{Slot: "payments", Serial: "200"}})
	if _, seated := left.Slots["payments"].Seats["node2"]; seated || left.Keys["payments"]["node2"].List().Len() > 0 {
		t.Errorf("node2 still has something in the slot: %+v", left.Keys["payments"]["node2"])
	}

	p := left.Packages["pkg-1"]
	if _, there := p.Refusals["node3"]; p.Refusals["node2"].Reason != "slot payments was removed from node node2" || there {
		t.Errorf("the package that was on its way: %+v", p.Refusals)
	}
	if d, ordered := left.Destruction("payments", "key-2"); !ordered || len(d.Nodes) != 1 || d.Open() != 1 {
		t.Errorf("the key that was to be destroyed: %+v", d.Nodes)
	}

	var buf bytes.Buffer
	if err := state.WriteSnapshot(left, &buf); err != nil {
		t.Fatal(err)
	}
	if restored, err := state.ReadSnapshot(&buf); err != nil || restored.Hash() != left.Hash() {
		t.Errorf("a snapshot changes the hash: %v", err)
	}

	same := play(t, left, step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}})
	if inv := same.Keys["payments"]["node2"]; len(inv.Gone) != 1 || inv.Left != "" || !inv.Reported.IsZero() {
		t.Errorf("the same token comes back: %+v", inv)
	}

	same = play(t, same, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-2")}, Complete: true}})
	if d, _ := same.Destruction("payments", "key-2"); d.Open() != 2 {
		t.Errorf("a key turns up that was to be destroyed: %+v", d.Nodes)
	}

	other := play(t, left, step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("201")}})
	if inv, known := other.Keys["payments"]["node2"]; known {
		t.Errorf("another token is in the slot, and of the first one there stands %+v", inv)
	}

	gone := play(t, left, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	if inv, known := gone.Keys["payments"]["node2"]; known {
		t.Errorf("of a removed node there stands %+v", inv)
	}

	last := play(t, left, step{"node1", daemon1, &commands.LeaveSlot{Slot: "payments", Serial: "100"}})
	if len(last.Slots) > 0 || len(last.Keys) > 0 {
		t.Errorf("the last node has left, and there stand %+v and %+v", last.Slots, last.Keys)
	}

	_, err := try(t, other, step{"node2", daemon2, &commands.LeaveSlot{Slot: "payments", Serial: "200"}}) // which comes late
	wantCode(t, err, model.NotFound)
	_, err = try(t, last, step{"node1", daemon1, &commands.LeaveSlot{Slot: "payments", Serial: "100"}})
	wantCode(t, err, model.NotFound)
}

// To remove a slot with keys from a node answers to what guards the removal of keys. An empty one does not.
func TestPoliciesOnRemovingASlot(t *testing.T) {
	s := ruled(t)
	remove := &commands.BeginAct{ID: "a", Act: model.ActSeatRemove, Object: "slot/payments", Slot: "payments", Permission: model.MayManageSlots}
	names := func(node string) (acts []string) {
		for _, p := range policiesOn(s, remove, model.Meta{Actor: anna, Node: node}) {
			acts = append(acts, p.Act)
		}
		return acts
	}

	if got := names("node1"); !slices.Contains(got, model.ActKeyDestroy) {
		t.Errorf("node1 holds keys, and removing its slot answers to %v", got)
	}
	if got := names("node3"); slices.Contains(got, model.ActKeyDestroy) {
		t.Errorf("node3 holds none, and removing its slot answers to %v", got)
	}
}
