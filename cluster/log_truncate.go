package cluster

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A runningLog is the log as a running Raft sees it. It keeps Raft from stalling at entries that were deleted.
type runningLog struct {
	raft.LogStore
	c         *Cluster
	ended     <-chan struct{} // closed when Raft ends
	truncated atomic.Bool     // Raft still counts the entries that it has deleted from the end
}

// DeleteRange deletes entries, and notes if they were at the end of the log, where a leader replaces them. Any other deletion is a
// compaction, which runs outside Raft's main loop.
func (l *runningLog) DeleteRange(from, to uint64) error {
	remove := func() error { return l.LogStore.DeleteRange(from, to) }
	if last, err := l.LastIndex(); err != nil || to != last {
		return remove()
	}
	err := l.c.cfg.Write("raft log", remove)
	if last, failed := l.LastIndex(); failed != nil || last == to { // a write can fail and still be done
		return errors.Join(err, failed)
	}
	l.truncated.Store(true)
	return nil
}

// StoreLogs stores entries. If they replace deleted ones, it retries until the disk takes them: after an error, Raft would keep looking for
// the deleted entries until a restart.
func (l *runningLog) StoreLogs(logs []*raft.Log) error {
	if l.truncated.Swap(false) {
		return retryWrite(l.c.log, l.ended, func() error { return l.LogStore.StoreLogs(logs) })
	}
	return l.LogStore.StoreLogs(logs)
}

// GetLog reads an entry. For the last entry of a snapshot that has replaced the log (Cluster.logBase), it returns a placeholder with the
// right term. Without that term, Raft refuses a leader that continues from there. Raft never sends the placeholder, because it would need
// the entry before it.
func (l *runningLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if base := l.c.logBase.Load(); errors.Is(err, raft.ErrLogNotFound) && base != nil && base.Index == index {
		*entry = raft.Log{Index: index, Term: base.Term, Type: raft.LogNoop}
		return nil
	}
	return err
}

// dropReplacedLog deletes the log up to each snapshot that was not made from this log, such as one from the leader. Raft keeps those
// entries, although they may never have been committed. They would count as this node's history, and be sent to others.
func (c *Cluster) dropReplacedLog() error {
	snapshots, err := c.snaps.List()
	for _, s := range slices.Backward(snapshots) { // oldest first
		var entry raft.Log
		if c.store.GetLog(s.Index, &entry) == nil && entry.Term == s.Term {
			continue
		}
		first, err := c.store.FirstIndex()
		if err == nil && first > 0 && first <= s.Index {
			err = c.cache.DeleteRange(first, s.Index)
		}
		if err != nil {
			return err
		}
		c.logBase.Store(&Reach{s.Term, s.Index})
	}

	return err
}
