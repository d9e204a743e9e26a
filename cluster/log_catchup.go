package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// CatchUp waits until this node's State includes all that the leader has committed, and reports
// whether it does. It returns false if there is no leader, the leader does not answer, or ctx ends.
//
// It writes nothing to the log. A leader that has lost its majority learns that only after its
// lease, and may answer until then.
func (c *Cluster) CatchUp(ctx context.Context) bool {
	p := c.part.Load()
	if p == nil {
		return false
	}
	committed := c.sharedCommitted(ctx, p)
	for committed > 0 && !c.includes(p, committed) {
		if !c.pause(ctx, time.Millisecond) {
			return false
		}
	}
	return committed > 0
}

// A commitQuery lets concurrent callers share one query to the leader, so that a burst of requests needs one connection.
type commitQuery struct {
	begun atomic.Uint64 // number of the latest query
	turn  chan struct{} // held during a query, and guards the fields below

	answered  uint64 // number of the query that returned committed
	committed uint64
}

// sharedCommitted returns the result of a query that was sent after the call began. An earlier
// one could miss a change that the caller has just made elsewhere.
func (c *Cluster) sharedCommitted(ctx context.Context, p *part) uint64 {
	q := &c.commitQuery
	before := q.begun.Load()
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		return 0
	}

	if q.answered > before {
		return q.committed
	}

	number := q.begun.Add(1)
	committed := c.leaderCommitted(ctx, p)
	if ctx.Err() == nil { // a query that this caller's context has cut short is no answer for the others
		q.answered = number
		q.committed = committed
	}
	return committed
}

// leaderCommitted returns the leader's commit index, or 0. It waits for a new leader to commit its first entry.
func (c *Cluster) leaderCommitted(ctx context.Context, p *part) uint64 {
	for {
		leader := p.leader()
		reign, cancel := c.reign(ctx, p, leader, 0)
		committed, answered := c.askCommitted(reign, p, leader)
		cancel()
		// Ask again if the leader has answered without an index yet, or if another node leads by now.
		if committed > 0 || (!answered && p.leader() == leader) || !c.pause(ctx, outcomeLook) {
			return committed
		}
	}
}

// pause waits for d, and reports whether it passed before ctx or the cluster ended.
func (c *Cluster) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-c.closed:
	}
	return false
}

// includes reports whether the State includes all commands up to a log index. Neither counter shows that alone: Raft counts an entry as
// applied once it has handed it to the state machine, and State.Index counts only commands. So includes also checks that the log has no
// command after State.Index, up to index.
func (c *Cluster) includes(p *part, index uint64) bool {
	if p.raft.AppliedIndex() < index {
		return false
	}
	var entry raft.Log
	for i := index; i > c.State().Index; i-- {
		if c.store.GetLog(i, &entry) != nil { // replaced by a snapshot
			return true
		}
		if entry.Type == raft.LogCommand {
			return false
		}
	}
	return true
}
