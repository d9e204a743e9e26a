package cluster

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/link"
)

// patient is a Transport that does not give up on a node while this one leads. Raft's leader doubles its pause
// after each failure, up to 10 s, so a node that was away for minutes would wait as long for what it missed. It
// sees no failures here, and so makes no pauses.
type patient struct {
	link.Transport
	cluster *Cluster
}

// knockPause is how long a leader waits before it tries again to reach a node that is away.
const knockPause = 100 * time.Millisecond

// AppendEntries implements raft.Transport.
func (t patient) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	for first := true; ; first = false {
		err := t.cluster.disk.stalled() // the silence lets the others elect another leader
		if err == nil {
			err = t.Transport.AppendEntries(id, to, q, a)
			t.cluster.away.note(string(id), err != nil)
		}
		if err == nil || !t.cluster.replicates(string(id), q.Term) {
			return err
		}
		if first {
			t.cluster.log.Warn("a node is away; it gets what it misses as soon as it is back", "node", id, "error", err)
		}
		select {
		case <-time.After(knockPause):
		case <-t.cluster.closed:
			return err
		}
	}
}

// InstallSnapshot implements raft.Transport. A snapshot can be read only once, so the node has to answer a heartbeat first.
func (t patient) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	//lint:ignore SA1019 raft itself sends both
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: q.RPCHeader, Term: q.Term, Leader: q.Leader}
	if err := t.AppendEntries(id, to, heartbeat, new(raft.AppendEntriesResponse)); err != nil {
		return err
	}
	return t.Transport.InstallSnapshot(id, to, q, a, data)
}

// RequestVote implements raft.Transport.
func (t patient) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return t.campaign(func() error { return t.Transport.RequestVote(id, to, q, a) })
}

// RequestPreVote implements raft.WithPreVote.
func (t patient) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	return t.campaign(func() error { return t.Transport.RequestPreVote(id, to, q, a) })
}

// campaign asks for a vote, unless this node could not write its log.
func (t patient) campaign(ask func() error) error {
	if err := t.cluster.mayLead(); err != nil {
		return fmt.Errorf("this node does not stand for election, because it cannot write to its disk: %w", err)
	}
	return fresh(ask)
}

// fresh sends a message again where it went into a connection from before the other node was started anew. A vote is
// asked for once only, and would be lost.
func fresh(send func() error) (err error) {
	for range link.MaxPool + 1 {
		if err = send(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			return err
		}
	}
	return err
}

// replicates tells whether this node still leads in a term, and node is still to get what it writes.
func (c *Cluster) replicates(node string, term uint64) bool {
	p := c.part.Load()
	return p != nil && p.raft.State() == raft.Leader && p.raft.CurrentTerm() == term &&
		(slices.Contains(p.named(raft.Voter), node) || slices.Contains(p.named(raft.Nonvoter), node))
}
