package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/link"
)

// A gatekeeper is a Transport that filters the messages which Raft receives, and refuses those that would harm this node. Histories can
// begin to differ while a connection is open, so comparing them before each connection (divergence.go) is not enough.
type gatekeeper struct {
	link.Transport
	cluster *Cluster

	passed        chan raft.RPC // the messages that Raft consumes
	answered      chan raft.RPC // a heartbeat that the gatekeeper has answered, and that Raft has yet to see
	closed        chan struct{}
	begun, closes sync.Once // start filter, and close closed
}

func (c *Cluster) guard(t link.Transport) *gatekeeper {
	return &gatekeeper{Transport: t, cluster: c, passed: make(chan raft.RPC), answered: make(chan raft.RPC, 1), closed: make(chan struct{})}
}

// Consumer implements raft.Transport.
func (t *gatekeeper) Consumer() <-chan raft.RPC {
	t.begun.Do(func() { go t.filter() })
	return t.passed
}

// filter passes on the messages that are not refused, and the answered heartbeats, until the transport is closed.
func (t *gatekeeper) filter() {
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			if !t.refuses(rpc) {
				t.pass(rpc)
			}
		case rpc := <-t.answered:
			t.pass(rpc)
		case <-t.closed:
			return
		}
	}
}

// pass gives a message to Raft's main loop. It limits a commit index to the entries that the message proves to be the leader's.
// Raft would commit up to the end of this node's log, which may have entries of an earlier leader.
func (t *gatekeeper) pass(rpc raft.RPC) {
	t.cluster.sender.noteLeader(rpc.Command)
	if q, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
		limited := *q // in memory, q is the sender's
		limited.LeaderCommitIndex = min(q.LeaderCommitIndex, q.PrevLogEntry+uint64(len(q.Entries)))
		rpc.Command = &limited
	}
	select {
	case t.passed <- rpc:
	case <-t.closed:
		respondWithError(rpc, raft.ErrTransportShutdown)
	}
}

// SetHeartbeatHandler implements raft.Transport. Raft's handler is not used, because it sets the term and the role concurrently with Raft's
// main loop: a deposed leader would write an entry in its successor's term, and a new candidate could return to an earlier term. A follower
// still answers its leader at once, so that a slow disk causes no election. The main loop gets that heartbeat later.
func (t *gatekeeper) SetHeartbeatHandler(func(raft.RPC)) {
	t.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if t.refuses(rpc) {
			return
		}

		q, ok := rpc.Command.(*raft.AppendEntriesRequest)
		p := t.cluster.part.Load()
		// Only a follower in the sender's term answers here. Any other heartbeat may change the term or the role, so the main loop handles
		// it.
		if !ok || p == nil || q.Term != p.raft.CurrentTerm() || p.raft.State() != raft.Follower {
			t.pass(rpc)
			return
		}

		p.heartbeat.Store(new(time.Now()))
		select {
		case t.answered <- raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}:
		default: // one is waiting already
		}
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: q.Term, LastLog: p.raft.LastIndex(), Success: true}, nil)
	})
}

// lastContact returns when this node last heard from a leader, also while Raft waits for the disk.
func (p *part) lastContact() time.Time {
	last := p.raft.LastContact()
	if heard := p.heartbeat.Load(); heard != nil && heard.After(last) {
		return *heard
	}
	return last
}

// Close implements raft.WithClose.
func (t *gatekeeper) Close() error {
	t.closes.Do(func() { close(t.closed) })
	return t.Transport.Close()
}

// refuses reports whether a message must not reach Raft. If so, it has answered the message.
func (t *gatekeeper) refuses(rpc raft.RPC) bool {
	c := t.cluster
	message, ok := rpc.Command.(raft.WithRPCHeader)
	if !ok {
		return false
	}

	from := string(message.GetRPCHeader().ID)
	var err error
	switch q := message.(type) {
	case *raft.AppendEntriesRequest:
		if c.replacesApplied(q) {
			c.setDiverged(from, true)
		}
	case *raft.TimeoutNowRequest: // the leader hands over, but a node that cannot write must not lead
		err = c.disk.trouble()
	}

	if c.diverged.has(from) {
		err = ErrDiverged
	}
	if c.tooOld.has(from) {
		err = ErrTooOld
	}
	if err != nil {
		respondWithError(rpc, err)
	}
	return err != nil || c.refuseVote(rpc)
}

// respondWithError answers a message with an error. An AppendEntriesRequest also gets an empty response, because the pipeline of Raft's
// in-memory transport panics without one.
func respondWithError(rpc raft.RPC, err error) {
	if _, entries := rpc.Command.(*raft.AppendEntriesRequest); entries {
		rpc.Respond(&raft.AppendEntriesResponse{}, err)
		return
	}
	rpc.Respond(nil, err)
}

// replacesApplied reports whether a leader sends other entries than this node has applied. A leader of an earlier term does not count: it
// may well have other entries, and Raft ignores it.
func (c *Cluster) replacesApplied(q *raft.AppendEntriesRequest) bool {
	// Read the applied index before the term. Otherwise it could include entries of a term that began after the check.
	p := c.part.Load()
	applied := c.applied()
	if p == nil || q.Term < p.raft.CurrentTerm() {
		return false
	}

	for _, l := range q.Entries {
		if l.Index > applied {
			break
		}
		if own := c.storedDigest(l.Index); own != "" && own != logDigest(l) {
			return true
		}
	}

	return false
}
