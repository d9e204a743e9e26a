package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// What people have said on a node counts only as long as that is a member: also when another machine gets its name. They can
// say it again elsewhere.
func TestVotesEndWithTheirNode(t *testing.T) {
	cast := play(t, asked(t), vote("vera")) // on node3
	for name, steps := range map[string][]step{
		"declared stolen":       {{"node1", anna, &commands.RemoveNode{Node: "node3", Stolen: true}}},
		"removed":               {{"node1", anna, &commands.RemoveNode{Node: "node3"}}},
		"removed, its name new": append([]step{{"node1", anna, &commands.RemoveNode{Node: "node3"}}}, admission("node3", 33)...),
	} {
		t.Run(name, func(t *testing.T) {
			s := unruled(t, cast, steps...)
			a := s.Approvals["a"]
			if has, needs := Votes(s, a); has != 0 || needs != 2 || VoteCounts(s, a, a.Votes[0]) {
				t.Errorf("%d of %d count", has, needs)
			}

			hash := a.Hash
			s = play(t, s, step{"node1", heidi, &commands.Approve{ID: "a", Hash: hash}})
			if _, there := s.Nodes["node2"]; !there {
				t.Fatal("the vote from that node has counted")
			}

			s = play(t, s, step{"node1", vera, &commands.Approve{ID: "a", Hash: hash}})
			if _, there := s.Nodes["node2"]; there {
				t.Errorf("vera has approved it again on node1, and there stands %+v", s.Approvals["a"])
			}
		})
	}
}

// What was asked for on a node ends with it.
func TestRequestsEndWithTheirNode(t *testing.T) {
	s := underPolicy(t, asks("a", "node3", anna, removal))
	s = unruled(t, s, step{"node1", anna, &commands.RemoveNode{Node: "node3"}})
	if a := s.Approvals["a"]; a.State != model.ApprovalWithdrawn || !strings.Contains(a.Result, "node3") {
		t.Errorf("%+v", a)
	}
}

// Where a member runs an older program, all count alike.
func TestVotesAmongOlderMembers(t *testing.T) {
	s := play(t, asked(t), vote("vera"))
	older := *s
	n := s.Nodes["node1"]
	n.Protocol = lastOf(earlier.VotesOutliveNodes)
	older.Nodes = cow.With(s.Nodes, "node1", n)
	next := unruled(t, &older, step{"node1", anna, &commands.RemoveNode{Node: "node3"}})
	if has, _ := Votes(next, next.Approvals["a"]); has != 1 {
		t.Errorf("%d count", has)
	}
}

// A leader with a slow clock dates a vote before the node on which it was given had joined.
func TestVotesUnderASlowClock(t *testing.T) {
	s := asked(t)
	n := s.Nodes["node3"]
	n.Joined = n.Joined.Add(time.Hour)
	slow := *s
	slow.Nodes = cow.With(s.Nodes, "node3", n)
	s = play(t, &slow, vote("vera"))
	if has, _ := Votes(s, s.Approvals["a"]); has != 1 {
		t.Errorf("%d count", has)
	}
}
