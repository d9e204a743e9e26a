package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestNextChange(t *testing.T) {
	servers := func(voters, standbys string) (list []raft.Server) {
		for _, r := range voters {
			list = append(list, raft.Server{ID: raft.ServerID(r), Address: raft.ServerAddress(r), Suffrage: raft.Voter})
		}
		for _, r := range standbys {
			list = append(list, raft.Server{ID: raft.ServerID(r), Address: raft.ServerAddress(r), Suffrage: raft.Nonvoter})
		}
		return list
	}
	for _, c := range []struct {
		connected, connecting string // nodes of the State, one letter each
		voters, standbys      string // servers of Raft
		want                  change
		node                  string
		gone, barred          string
	}{
		{"a", "", "a", "", changeNone, "", "", ""},
		{"a", "b", "a", "", changeAdd, "b", "", ""},
		{"a", "b", "a", "b", changeNone, "", "", ""}, // a dead joiner must not count for the quorum
		{"ab", "", "a", "b", changePromote, "b", "", ""},
		{"ab", "c", "ab", "c", changeNone, "", "", ""},
		{"abc", "", "ab", "c", changePromote, "c", "", ""},
		{"abcd", "", "abc", "d", changeNone, "", "", ""}, // a fourth vote is worth nothing
		{"abcde", "", "abc", "de", changePromote, "d", "", ""},
		{"abcde", "", "abcd", "e", changePromote, "e", "", ""},
		{"abcdef", "", "abcde", "f", changeNone, "", "", ""},
		{"abcdef", "g", "abcde", "f", changeAdd, "g", "", ""},
		{"abcd", "", "abcx", "d", changeRemove, "x", "", ""},
		{"abcd", "", "abc", "dx", changeRemove, "x", "", ""},
		{"abd", "", "ab", "d", changePromote, "d", "", ""}, // a standby takes the vote of one who left
		{"bcd", "", "abc", "d", changeHandOver, "a", "", ""},
		{"bcd", "", "a", "bcd", changePromote, "b", "", ""}, // nobody to hand over to yet
		{"ac", "b", "ab", "c", changeNone, "", "", ""},      // a vote is not taken from a member that is away

		{"abc", "", "abc", "", changeNone, "", "c", ""},       // nobody else could have its vote
		{"abcd", "", "abc", "d", changePromote, "d", "c", ""}, // first a vote more
		{"abcd", "", "abcd", "", changeDemote, "c", "c", ""},  // then one less
		{"abcd", "", "abd", "c", changeNone, "", "", ""},      // it is back, and stands by
		{"abcd", "", "abc", "d", changeNone, "", "d", ""},     // no vote for a node that is away
		{"abcdef", "", "abcde", "f", changePromote, "f", "de", ""},
		{"abcdef", "", "abcdef", "", changeDemote, "d", "de", ""},
		{"abcdef", "", "abcef", "d", changeNone, "", "de", ""},

		{"ab", "", "ab", "", changeDemote, "b", "", "b"}, // a cluster of two that can lose one of them
		{"ab", "", "a", "b", changeNone, "", "", "b"},
		{"ab", "", "ab", "", changeHandOver, "a", "", "a"}, // who leads votes
		{"abc", "", "abc", "", changeDemote, "c", "", "c"},
		{"abcd", "", "abc", "d", changePromote, "d", "", "b"}, // the vote goes to another node first
		{"abcd", "", "abcd", "", changeDemote, "b", "", "b"},
		{"bc", "", "a", "bc", changePromote, "b", "", "bc"}, // those that might vote were removed
	} {
		t.Run(fmt.Sprintf("%s+%s on %s+%s, gone %s, barred %s", c.connected, c.connecting, c.voters, c.standbys, c.gone, c.barred), func(t *testing.T) {
			s := &state.State{Cluster: model.Info{ID: "c1"}, Nodes: make(map[string]model.Node)}
			for _, r := range c.connected {
				s.Nodes[string(r)] = model.Node{Name: string(r), Status: model.Connected}
			}
			for _, r := range c.connecting {
				s.Nodes[string(r)] = model.Node{Name: string(r), Status: model.Connecting}
			}
			for _, r := range c.barred {
				n := s.Nodes[string(r)]
				n.NoVote = true
				s.Nodes[string(r)] = n
			}
			gone := map[string]bool{}
			for _, r := range c.gone {
				gone[string(r)] = true
			}
			got, node := nextChange(s, "a", servers(c.voters, c.standbys), gone)
			if got != c.want || node != c.node {
				t.Errorf("got %q %q, want %q %q", got, node, c.want, c.node)
			}
			s.Cluster.ID = ""
			if got, _ := nextChange(s, "a", servers(c.voters, c.standbys), gone); got != changeNone {
				t.Errorf("without a cluster: %q", got)
			}
		})
	}
}

// A node that was let in and dies at once cannot take the quorum with it.
func TestJoinerDies(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		w.admit("node2")
		w.start("node2", false)
		w.wait("node2 replicates", func() bool { return len(w.nodes["node1"].Status().Standbys) == 1 })
		w.kill("node2")
		time.Sleep(30 * time.Second)
		w.apply("node1", putApp("x"), anna)
		w.join("node2")
		w.wait("node2 has a vote", func() bool { return len(w.nodes["node1"].Status().Voters) == 2 })
		w.check()
	})
}

func TestFiveVotersAndStandby(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(6)
		status := w.leader().Status()
		if len(status.Voters) != maxVoters || !slices.Equal(status.Standbys, []string{"node6"}) {
			t.Errorf("voters %v, standbys %v", status.Voters, status.Standbys)
		}
		w.apply("node6", putApp("through-a-standby"), anna)
		w.kill("node2")
		w.kill("node3")
		w.apply("node6", putApp("three-of-five"), anna)
		w.apply("node6", &commands.RemoveNode{Node: "node2"}, anna)
		w.wait("the standby has a vote", func() bool {
			voters := w.nodes["node6"].Status().Voters
			return slices.Contains(voters, "node6") && !slices.Contains(voters, "node2")
		})
		w.start("node3", false)
		w.check()
	})
}

// A leader that is removed hands over, and its successor takes it out.
func TestRemoveLeader(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		old := w.leader()
		w.apply(w.follower().name, &commands.RemoveNode{Node: old.name}, anna)
		w.wait("another node leads without it", func() bool {
			for _, m := range w.nodes {
				if s := m.Status(); m != old && s.Role == "leader" && len(s.Voters) == 2 && !slices.Contains(s.Voters, old.name) {
					return true
				}
			}
			return false
		})
		_, err := old.Apply(t.Context(), putApp("x"), anna)
		if e := model.AsError(err); e.Code != model.Denied && e.Code != model.NoLeader {
			t.Errorf("the node that was removed can still write: %v", err)
		}
		w.stop(old.name)
		w.check()
	})
}

func (w *world) waitLeadsAlone(m *member) {
	w.t.Helper()
	w.wait(m.name+" leads alone", func() bool {
		s := m.Status()
		return s.Role == "leader" && slices.Equal(s.Voters, []string{m.name})
	})
}

// Of two voters, the one that stays cannot be elected alone, so it must lead before the other is removed.
func TestRemoveLeaderOfTwo(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		old, stays := w.leader(), w.follower()
		w.apply(stays.name, &commands.RemoveNode{Node: old.name}, anna)
		w.waitLeadsAlone(stays)
		w.stop(old.name)
		w.apply(stays.name, putApp("x"), anna)
		w.check()
	})
}

// The voter that stays lacks an entry, and could not be elected before it has that.
func TestRemoveLeaderAheadOfOther(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		old, stays := w.leader(), w.follower()
		w.isolate(stays.name, true)
		old.part.Load().raft.Barrier(0)
		time.Sleep(100 * time.Millisecond)
		w.isolate(stays.name, false)
		if _, err := stays.Apply(t.Context(), &commands.RemoveNode{Node: old.name}, anna); err != nil {
			t.Fatal(err)
		}
		w.waitLeadsAlone(stays)
	})
}

// The vote that one of two voters loses before its removal comes back if the removal is refused.
func TestRefusedRemovalKeepsVote(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		leader, other := w.leader(), w.follower()
		if _, err := other.Apply(t.Context(), &commands.RemoveNode{Node: other.name, Stolen: true}, anna); err == nil || !strings.Contains(err.Error(), "stolen") {
			t.Fatalf("a node that declares itself stolen: %v", err)
		}
		w.wait("both vote", func() bool { return len(leader.Status().Voters) == 2 && len(other.Status().Voters) == 2 })
		w.check()
	})
}

// Votes and the lead stay as they are until the last approval, and the audit log has the loss of the vote before the removal.
func TestVoteStaysUntilRemovalIsApproved(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		leader, other := w.leader(), w.follower()
		w.apply(leader.name, newAuditor("heidi"), console)
		w.apply(leader.name, samples.FirstKey("heidi"), callers.Unreviewed(as("heidi")))
		w.apply(leader.name, &commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}, anna)
		r := leader.part.Load().raft
		term, first := r.CurrentTerm(), r.LastIndex()
		var id string
		for _, pair := range [][2]*member{{other, leader}, {leader, other}} {
			_, err := pair[0].Apply(t.Context(), &commands.RemoveNode{Node: pair[1].name}, anna)
			if !errors.Is(err, model.NeedsApproval) {
				t.Fatal(err)
			}
			id = model.AsError(err).Approval
		}
		for i := first + 1; i <= r.LastIndex(); i++ {
			if l := new(raft.Log); leader.store.GetLog(i, l) != nil || l.Type == raft.LogConfiguration || l.Term != term {
				t.Fatalf("a request has changed the votes or the lead: entry %d is a %s of term %d", i, l.Type, l.Term)
			}
		}
		last := samples.Sign(leader.State(), &commands.Approve{ID: id, Hash: leader.State().Approvals[id].Hash}, "heidi", leader.name)
		if fsm.WouldRemove(leader.State(), other.name, last, model.Meta{Time: time.Now(), Node: leader.name, Actor: as("heidi"), Voter: other.name}) {
			t.Error("a node is removed although its vote is needed")
		}
		w.apply(leader.name, last, callers.Unreviewed(as("heidi")))
		w.waitLeadsAlone(leader)
		var acts []string
		for _, e := range leader.State().Audit {
			if e.Object == "node/"+other.name && e.Result == model.Done {
				acts = append(acts, e.Act)
			}
		}
		if !slices.Equal(acts[len(acts)-2:], []string{model.NoteVoteMoved, "node.remove"}) {
			t.Errorf("the audit log has %v", acts)
		}
	})
}

// Without its only voter, a cluster could never change again.
func TestRemoveOnlyVoter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		old, stays := w.leader(), w.follower()
		w.apply(stays.name, &commands.SetVote{Node: stays.name}, anna)
		if _, err := stays.Apply(t.Context(), &commands.RemoveNode{Node: old.name}, anna); err == nil || !strings.Contains(err.Error(), "has the only vote") {
			t.Fatalf("got %v", err)
		}
		w.apply(stays.name, &commands.SetVote{Node: stays.name, May: true}, anna)
		w.apply(stays.name, &commands.RemoveNode{Node: old.name}, anna)
		w.stop(old.name)
		w.apply(stays.name, putApp("x"), anna)
		w.check()
	})
}

// A change that fails without the only voter names that node.
func TestOnlyVoterDown(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		voter, other := w.leader(), w.follower()
		w.apply(other.name, &commands.SetVote{Node: other.name}, anna)
		w.wait("one node votes", func() bool { return len(other.Status().Voters) == 1 })
		w.stop(voter.name)
		if _, err := other.Apply(t.Context(), putApp("x"), anna); !errors.Is(err, model.NoLeader) || !strings.Contains(err.Error(), voter.name+" has the only vote") {
			t.Errorf("got %v", err)
		}
	})
}

// The leader is removed while Raft still counts the voter that was removed just before.
func TestRemoveTwoInARow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		old, stays := w.leader(), w.follower()
		third := slices.DeleteFunc(sorted(old.State().Nodes), func(name string) bool { return name == old.name || name == stays.name })[0]
		w.stop(third)
		w.apply(old.name, &commands.RemoveNode{Node: third}, anna)
		time.Sleep(time.Second)
		if err := old.part.Load().raft.AddVoter(raft.ServerID(third), raft.ServerAddress(third), 0, 0).Error(); err != nil { // as if the leader were slow
			t.Fatal(err)
		}
		wake := time.AfterFunc(retryPause, func() { old.Apply(t.Context(), putApp("x"), anna) })
		defer wake.Stop()
		term := old.part.Load().raft.CurrentTerm()
		index, err := old.Apply(t.Context(), &commands.RemoveNode{Node: old.name}, anna)
		var removal raft.Log
		if err != nil || stays.store.GetLog(index, &removal) != nil || removal.Term == term {
			t.Fatalf("the leader has not handed over before its removal: term %d, %v", removal.Term, err)
		}
		w.waitLeadsAlone(stays)
	})
}

// A leader that was lost between admitting a node and adding it to Raft is made good for by the next.
func TestMembershipHeals(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		old := w.leader()
		w.admit("node4")
		w.kill(old.name)
		w.start(old.name, false)
		w.join("node4")
		w.wait("node4 is a standby", func() bool { return slices.Equal(w.leader().Status().Standbys, []string{"node4"}) })
		w.check()
	})
}

// A new leader does not go by a State that is older than its log.
func TestNewLeaderCatchesUpFirst(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		m := w.nodes["node1"]
		old := m.State() // without node2
		w.admit("node2")
		w.join("node2")
		w.wait("node2 has a vote", func() bool { return len(m.Status().Voters) == 2 })
		var ready uint64
		if again, err := m.stepMembers(m.part.Load(), old, &ready); err != nil || !again {
			t.Errorf("%v, %v", again, err)
		}
		if got := m.Status().Voters; len(got) != 2 {
			t.Errorf("voters are %v", got)
		}
		w.check()
	})
}
