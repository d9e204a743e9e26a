package fsm

import (
	"slices"
	"testing"
)

func TestRemovingANodeNeedsTheIDOfAFinalLoss(t *testing.T) {
	alone := []step{reportsGone("node1")}
	remove := &RemoveNode{Node: "node2"}
	for name, c := range map[string]struct {
		before  []step
		refused bool
	}{
		"another copy":           {nil, false},
		"the last copy":          {alone, true},
		"a backup elsewhere":     {append(backsUpRoot("node2", false), alone...), false},
		"a backup on its disk":   {append(backsUpRoot("node2", true), alone...), true},
		"a key to be destroyed":  {append(slices.Clone(alone), step{"node1", anna, &DestroyKey{Slot: "payments", Key: "root", Label: testHeld("root").Label}}), false},
		"the other copy is lost": {[]step{beginsRemoval("node1", "act")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, twoCopies(t), c.before...)
			_, err := try(t, s, step{"node1", anna, remove})
			if id, _ := s.LossWithNode("node2"); (err != nil) != c.refused || (c.refused && LossID(err) != id) {
				t.Errorf("where it is applied: %v, with the ID %q instead of %q", err, LossID(err), id)
			}

			older := *s
			node := s.Nodes["node1"]
			node.Protocol = lastOf(nodeLossesUnchecked)
			older.Nodes = with(s.Nodes, "node1", node)
			play(t, &older, step{"node1", anna, remove}) // as the released protocol does
			if _, refusal := older.CheckLossForOlder(t.Context(), remove, anna.Unreviewed(), "node1"); LossID(refusal) != LossID(err) {
				t.Errorf("on the proposing node: %v", refusal)
			}
		})
	}
}

func TestCheckLossIgnoresWhatAnActNames(t *testing.T) {
	s := play(t, twoCopies(t), reportsGone("node1"))
	leave := beginsLeaving("node2", ActKey{Fingerprint: "root"}).cmd
	_, refusal := s.CheckLoss(leave, anna.Unreviewed().AcceptNoLoss(), "node2")
	if LossID(refusal) == "" {
		t.Fatalf("after a review without a loss: %v", refusal)
	}

	seen := anna.Unreviewed().AcceptLoss(LossID(refusal))
	checked, err := s.CheckLoss(leave, seen, "node2")
	if err != nil {
		t.Fatal(err)
	}

	later := play(t, s, holdsKey("node2", "new"))
	if _, err := later.CheckLoss(leave, seen, "node2"); LossID(err) == "" {
		t.Errorf("a key that came after the review: %v", err)
	}
	if _, err := accepting(later, step{"node2", anna, leave}, checked.AcceptedLoss()); LossID(err) == "" {
		t.Errorf("a key that came after the check: %v", err)
	}
}

func TestOneIDForSeveralNodes(t *testing.T) {
	s := play(t, twoCopies(t), holdsKey("node1", "own"))
	nodes := []string{"node1", "node2"}
	p, err := s.Preview(beginsLeaving("node1").cmd, anna, nodes, nil, s.lastTime())
	if err != nil || p.Loss == nil {
		t.Fatalf("%+v, %v", p.Loss, err)
	}

	for _, node := range nodes {
		leave := beginsLeaving(node).cmd
		if _, err := s.CheckLoss(leave, anna.Unreviewed(), node); LossID(err) == "" || LossID(err) == p.Loss.Loss {
			t.Errorf("%s has no loss of its own: %v", node, err)
		}
		if _, err := s.CheckLoss(leave, anna.Unreviewed().AcceptLoss(p.Loss.Loss), node); err != nil {
			t.Errorf("%s: %v", node, err)
		}
		s = play(t, s, byNode(node, &LeaveSlot{Slot: "payments", Serial: s.Slots["payments"].Seats[node].Serial}))
	}
}

func TestTheftOfRemovedTokens(t *testing.T) {
	for name, before := range map[string]step{
		"the token has left its slot": {"node1", anna, &RemoveSeat{Slot: "payments", Node: "node2"}},
		"the node was left behind":    {"node1", anna, &ForceRule{Generation: "second"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, twoCopies(t), holdsKey("node2", "own"))
			node := s.Nodes["node2"]
			serial := s.Slots["payments"].Seats["node2"].Serial
			declare := step{"node1", anna, &RemoveNode{Node: "node2", Stolen: true}}
			s = playLosing(t, s, before, declare)

			r := s.Stolen[node.Key]
			if !r.Keys["root payments"].Former || !r.Keys["own payments"].Former || !slices.Contains(r.Serials, serial) || s.barred(node) == nil {
				t.Errorf("the record of the theft: %+v", r)
			}
			if _, err := try(t, s, declare); err == nil {
				t.Error("the theft was declared twice")
			}
		})
	}
}
