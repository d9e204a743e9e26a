package cluster

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/state"
)

// machine is a Cluster as Raft sees it. Raft calls ApplyBatch, Snapshot and Restore from one goroutine.
type machine Cluster

var _ raft.BatchingFSM = (*machine)(nil)

// Apply implements raft.FSM; Raft calls ApplyBatch instead.
func (f *machine) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch makes the State after several entries. Its answers are the *Error of a refused command, or
// nil. The mark is moved once for all of them: after the log itself, flushing it is what an entry costs most.
func (f *machine) ApplyBatch(batch []*raft.Log) []any {
	c := (*Cluster)(f)
	c.progress.fire()
	before := c.State()
	answers := make([]any, len(batch))
	for i, l := range batch {
		if l.Type != raft.LogCommand {
			continue
		}
		refused, broken := c.apply(l)
		if broken != nil {
			// Going on without the entry would make this replica differ from the others for good.
			panic(fmt.Sprintf("cluster: log entry %d: %v", l.Index, broken))
		}
		if refused != nil {
			answers[i] = refused
		}
	}
	last := batch[len(batch)-1]
	c.upgrade.noteApplied(last.Index)
	// What is worth a line of the audit trail is worth a flush.
	flush := state.LastAuditSeq(c.State()) != state.LastAuditSeq(before) && !c.cfg.noSync
	if err := c.cfg.Write("mark", func() error { return c.mark.write(last.Index, last.Term, flush) }); err != nil {
		c.log.Warn("after a restart this node may know less than now, until it finds a leader", "error", err)
	}
	return answers
}

// Snapshot captures a pointer: a State does not change.
func (f *machine) Snapshot() (raft.FSMSnapshot, error) {
	c := (*Cluster)(f)
	return watchedSnapshot{snapshot{c.State()}, c}, nil
}

// Restore replaces the State with that of a snapshot from the leader.
func (f *machine) Restore(from io.ReadCloser) error {
	defer from.Close()
	c := (*Cluster)(f)
	s, err := c.restore(from)
	if err != nil {
		return err
	}
	if err := c.dropReplacedLog(); err != nil {
		return err
	}
	c.outcomes.skip()
	c.sender.checkSnapshot(c.State(), s)
	c.publish(s)
	return nil
}

// snapshot is a State that is to be written.
type snapshot struct{ state *state.State }

// Persist writes the state and closes or cancels the sink.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := state.WriteSnapshot(s.state, sink); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}
