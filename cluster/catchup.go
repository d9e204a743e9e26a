package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// CatchUp waits until this node's State includes all that the leader has committed, and reports
// whether it does. It returns false at once if there is no leader, and otherwise when ctx ends.
//
// It writes nothing to the log. A leader that has lost its majority learns that only after its
// lease, and may answer until then.
func (c *Cluster) CatchUp(ctx context.Context) bool {
	p := c.part.Load()
	if p == nil {
		return false
	}
	var committed uint64
	for {
		if committed == 0 { // also while a new leader has not committed an entry yet
			leader := p.leader()
			if leader == "" {
				return false
			}
			reign, cancel := c.reign(ctx, p, leader, 0)
			committed = c.askCommitted(reign, p, leader)
			cancel()
		}
		pause := outcomeLook
		if committed > 0 {
			if c.includes(p, committed) {
				return true
			}
			pause = time.Millisecond
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		case <-c.closed:
			return false
		}
	}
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
