package cluster

import (
	"context"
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
	var committed uint64
	for committed == 0 {
		leader, answered := p.leader(), false
		reign, cancel := c.reign(ctx, p, leader, 0)
		committed, answered = c.askCommitted(reign, p, leader)
		cancel()
		if !answered && p.leader() == leader || committed == 0 && !c.pause(ctx, outcomeLook) {
			return false
		}
	}
	for !c.includes(p, committed) {
		if !c.pause(ctx, time.Millisecond) {
			return false
		}
	}
	return true
}

// pause reports whether d has passed before ctx or the cluster has ended.
func (c *Cluster) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-c.closed:
	}
	return false
}

// includes reports whether the State includes all commands up to a log index. Raft counts an entry
// as applied once it has handed it over, and State.Index counts only commands.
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
