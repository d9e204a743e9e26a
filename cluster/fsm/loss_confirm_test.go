package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

func TestRemovingANodeNeedsTheIDOfAFinalLoss(t *testing.T) {
	alone := []step{reportsGone("node1")}
	remove := &commands.RemoveNode{Node: "node2"}
	for name, c := range map[string]struct {
		before  []step
		refused bool
	}{
		"another copy":         {nil, false},
		"the last copy":        {alone, true},
		"a backup elsewhere":   {append(backsUpRoot("node2", false), alone...), false},
		"a backup on its disk": {append(backsUpRoot("node2", true), alone...), true},
		"a key to be destroyed": {append(slices.Clone(alone),
			step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "root", Label: testHeld("root").Label}}), false},
		"the other copy is lost": {[]step{beginsRemoval("node1", "act")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, twoCopies(t), c.before...)
			_, err := try(t, s, step{"node1", anna, remove})
			if id, _ := LossWithNode(s, "node2"); (err != nil) != c.refused || (c.refused && model.LossID(err) != id) {
				t.Errorf("where it is applied: %v, with the ID %q instead of %q", err, model.LossID(err), id)
			}

			older := *s
			node := s.Nodes["node1"]
			node.Protocol = lastOf(earlier.NodeLossesUnchecked)
			older.Nodes = cow.With(s.Nodes, "node1", node)
			play(t, &older, step{"node1", anna, remove}) // as the released protocol does
			if _, refusal := CheckLossForOlder(t.Context(), &older, remove, callers.Unreviewed(anna), "node1"); model.LossID(refusal) != model.LossID(err) {
				t.Errorf("on the proposing node: %v", refusal)
			}
		})
	}
}

func TestCheckLossIgnoresWhatAnActNames(t *testing.T) {
	s := play(t, twoCopies(t), reportsGone("node1"))
	leave := beginsLeaving("node2", model.ActKey{Fingerprint: "root"}).cmd
	_, refusal := CheckLoss(s, leave, callers.Unreviewed(anna).AcceptNoLoss(), "node2")
	if model.LossID(refusal) == "" {
		t.Fatalf("after a review without a loss: %v", refusal)
	}

	seen := callers.Unreviewed(anna).AcceptLoss(model.LossID(refusal))
	checked, err := CheckLoss(s, leave, seen, "node2")
	if err != nil {
		t.Fatal(err)
	}

	later := play(t, s, holdsKey("node2", "new"))
	if _, err := CheckLoss(later, leave, seen, "node2"); model.LossID(err) == "" {
		t.Errorf("a key that came after the review: %v", err)
	}
	if _, err := accepting(later, step{"node2", anna, leave}, checked.AcceptedLoss()); model.LossID(err) == "" {
		t.Errorf("a key that came after the check: %v", err)
	}
}

func TestOneIDForSeveralNodes(t *testing.T) {
	s := play(t, twoCopies(t), holdsKey("node1", "own"))
	nodes := []string{"node1", "node2"}
	p, err := PreviewOf(s, beginsLeaving("node1").cmd, anna, nodes, nil, s.LastTime())
	if err != nil || p.Loss == nil {
		t.Fatalf("%+v, %v", p.Loss, err)
	}

	for _, node := range nodes {
		leave := beginsLeaving(node).cmd
		if _, err := CheckLoss(s, leave, callers.Unreviewed(anna), node); model.LossID(err) == "" || model.LossID(err) == p.Loss.Loss {
			t.Errorf("%s has no loss of its own: %v", node, err)
		}
		if _, err := CheckLoss(s, leave, callers.Unreviewed(anna).AcceptLoss(p.Loss.Loss), node); err != nil {
			t.Errorf("%s: %v", node, err)
		}
		s = play(t, s, byNode(node, &commands.LeaveSlot{Slot: "payments", Serial: s.Slots["payments"].Seats[node].Serial}))
	}
}

func TestTheftOfRemovedTokens(t *testing.T) {
	for name, before := range map[string]step{
		"the token has left its slot": {"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node2"}},
		"the node was left behind":    {"node1", anna, &commands.ForceRule{Generation: "second"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, twoCopies(t), holdsKey("node2", "own"))
			node := s.Nodes["node2"]
			serial := s.Slots["payments"].Seats["node2"].Serial
			declare := step{"node1", anna, &commands.RemoveNode{Node: "node2", Stolen: true}}
			s = playLosing(t, s, before, declare)

			r := s.Stolen[node.Key]
			if !r.Keys["root payments"].Former || !r.Keys["own payments"].Former || !slices.Contains(r.Serials, serial) || s.CheckNotBarred(node) == nil {
				t.Errorf("the record of the theft: %+v", r)
			}
			if _, err := try(t, s, declare); err == nil {
				t.Error("the theft was declared twice")
			}
		})
	}
}
