package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A gatekeeper is a Transport that keeps messages from Raft which would harm this node. Histories can begin to differ while a connection
// is open, so the comparison before it is not enough.
type gatekeeper struct {
	Transport
	cluster *Cluster

	passed        chan raft.RPC
	answered      chan raft.RPC // a heartbeat that Raft has yet to see
	closed        chan struct{}
	begun, closes sync.Once
}

func (c *Cluster) guard(t Transport) *gatekeeper {
	return &gatekeeper{Transport: t, cluster: c, passed: make(chan raft.RPC), answered: make(chan raft.RPC, 1), closed: make(chan struct{})}
}

// Consumer implements raft.Transport.
func (t *gatekeeper) Consumer() <-chan raft.RPC {
	t.begun.Do(func() { go t.filter() })
	return t.passed
}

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

// SetHeartbeatHandler implements raft.Transport. Raft's handler is not used, because it sets the term and the role beside the main loop:
// a deposed leader would write an entry in its successor's term, and a new candidate could return to an earlier term. A follower still
// answers its leader at once, so that a slow disk causes no election. The loop gets that heartbeat later.
func (t *gatekeeper) SetHeartbeatHandler(func(raft.RPC)) {
	t.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if t.refuses(rpc) {
			return
		}

		q, ok := rpc.Command.(*raft.AppendEntriesRequest)
		p := t.cluster.part.Load()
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

// refuses reports whether it has answered a message with an error.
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
	case *raft.TimeoutNowRequest:
		err = c.disk.trouble()
	}

	if c.diverged.has(from) {
		err = ErrDiverged
	}
	if err != nil {
		respondWithError(rpc, err)
	}
	return err != nil || c.refuseVote(rpc)
}

// respondWithError gives entries a response besides the error, because Raft's pipeline in memory panics without one.
func respondWithError(rpc raft.RPC, err error) {
	if _, entries := rpc.Command.(*raft.AppendEntriesRequest); entries {
		rpc.Respond(&raft.AppendEntriesResponse{}, err)
		return
	}
	rpc.Respond(nil, err)
}

// replacesApplied reports whether a leader sends other entries than this node has applied. One of an earlier term may do that,
// and Raft ignores it.
func (c *Cluster) replacesApplied(q *raft.AppendEntriesRequest) bool {
	// before the term, which may grow meanwhile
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
