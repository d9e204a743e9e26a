package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// fastHeartbeats passes heartbeats by Raft's main loop, as the real transport does. The one in memory does not.
type fastHeartbeats struct {
	*raft.InmemTransport
	handle func(raft.RPC)
}

func (f *fastHeartbeats) SetHeartbeatHandler(handle func(raft.RPC)) { f.handle = handle }

var fromNewLeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("other"), Addr: []byte("other")}

// An entry that a deposed leader writes in the term of its successor passes for the successor's, and is never replaced.
func TestDeposedLeaderWritesNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		c, err := Open(Config{Dir: t.TempDir(), Log: w.log, noSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()

		transport := &fastHeartbeats{InmemTransport: newTransport("old")}
		if err := c.Start(Network{Node: "old", Transport: transport, Forward: forwarder{w, "old"}}, true); err != nil {
			t.Fatal(err)
		}

		r := c.part.Load().raft
		w.wait("it leads", func() bool { return r.State() == raft.Leader })
		time.Sleep(10 * time.Millisecond) // virtual time passes only once the leader's loop is idle
		last := r.LastIndex()
		answer := make(chan raft.RPCResponse, 1)
		transport.handle(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: fromNewLeader, Term: r.CurrentTerm() + 1}, RespChan: answer})
		if a := <-answer; a.Error != nil || !a.Response.(*raft.AppendEntriesResponse).Success {
			t.Fatalf("the heartbeat is refused: %+v", a)
		}
		if err := r.Barrier(0).Error(); err == nil || r.LastIndex() != last {
			t.Errorf("the log has grown from %d to %d entries: %v", last, r.LastIndex(), err)
		}
	})
}

// A leader's commit index can be ahead of its message. What the follower has beyond that message may be another leader's.
func TestOnlyComparedEntriesAreCommitted(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.check()
		old := w.leader()
		r := old.part.Load().raft
		w.isolate(old.name, true)
		common := r.LastIndex()
		term := r.CurrentTerm()
		r.Barrier(0)
		w.wait("it has an entry of its own", func() bool { return r.LastIndex() > common })
		other := newTransport("other")
		to := raft.ServerAddress(old.name)
		other.Connect(to, old.transport)
		q := &raft.AppendEntriesRequest{RPCHeader: fromNewLeader, Term: term + 1, PrevLogEntry: common, PrevLogTerm: term, LeaderCommitIndex: common + 1}
		var a raft.AppendEntriesResponse
		if err := other.AppendEntries(raft.ServerID(to), to, q, &a); err != nil || !a.Success || r.CommitIndex() != common {
			t.Errorf("%d entries are committed instead of %d; %+v, %v", r.CommitIndex(), common, a, err)
		}
	})
}
