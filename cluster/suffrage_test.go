package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// voters waits until these vote, as all nodes that run see it.
func (w *world) voters(want ...string) {
	w.t.Helper()
	for _, m := range w.nodes {
		w.wait(strings.Join(want, ", ")+" vote", func() bool { return slices.Equal(m.Status().Voters, want) })
	}
}

// The vote of a node that is away for long goes to another one, so that the cluster survives the next loss, too.
func TestVoteMoves(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(4)
		w.voters("node1", "node2", "node3")
		gone := w.follower().name
		w.kill(gone)
		time.Sleep(voteStays / 2)
		if v := w.leader().Status().Voters; !slices.Contains(v, gone) {
			t.Errorf("%s has lost its vote after half of the time: %v", gone, v)
		}
		time.Sleep(voteStays)
		rest := slices.DeleteFunc([]string{"node1", "node2", "node3", "node4"}, func(name string) bool { return name == gone })
		w.voters(rest...)
		w.wait("the audit trail tells of it", func() bool {
			return slices.ContainsFunc(w.leader().State().Audit, func(e model.Entry) bool { return e.Act == model.NoteVoteMoved && e.Object == "node/"+gone })
		})
		w.start(gone, false)
		w.check()
		w.voters(rest...)
		w.kill(w.leader().name)
		w.apply(w.leader().name, putApp("after-two-losses"), anna)
	})
}

// Of two nodes, one can be kept from voting, so that the other goes on without it. It has all that it had, and gets its
// vote back.
func TestVoteTaken(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(2)
		leader, other := w.leader().name, w.follower().name
		w.apply(other, &commands.SetVote{Node: leader}, anna) // who leads hands over first
		w.voters(other)
		_, err := w.nodes[other].Apply(t.Context(), &commands.SetVote{Node: other}, anna)
		wantCode(t, err, model.Conflict)
		w.apply(leader, putApp("without-a-vote"), anna)
		w.kill(leader)
		w.apply(other, putApp("alone"), anna)
		w.start(leader, false)
		if s := w.check(); len(s.Apps) != 2 {
			t.Errorf("%d applications", len(s.Apps))
		}
		w.apply(leader, &commands.SetVote{Node: leader, May: true}, anna)
		w.voters("node1", "node2")
	})
}
