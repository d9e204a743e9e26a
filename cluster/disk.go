package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// What Raft writes goes through here, because it makes too much of a full disk, and too little of what it leaves there.

// A logStore is Raft's log, its term and its vote.
type logStore struct {
	*raftboltdb.BoltStore
	write    func(place string, write func() error) error
	progress *progress
}

func (s logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s logStore) StoreLogs(logs []*raft.Log) error {
	err := s.write("raft log", func() error { return s.BoltStore.StoreLogs(logs) })
	if err == nil && len(logs) > 0 {
		s.progress.stored.Store(logs[len(logs)-1].Index)
		s.progress.fire()
	}
	return err
}

// A termStore is a logStore for a Raft that runs. Raft ends the process when its term cannot be written, and so each
// start of the next, as long as the disk is full.
type termStore struct {
	logStore
	log   *slog.Logger
	ended <-chan struct{} // with Raft
}

// SetUint64 waits until the disk takes the term. To the others this node is silent until then; here it shows what it knows.
func (s termStore) SetUint64(key []byte, value uint64) error {
	if old, err := s.GetUint64(key); err == nil && old == value { // as at each start
		return nil
	}
	write := func() error { return s.write("raft term", func() error { return s.logStore.SetUint64(key, value) }) }
	if string(key) != "CurrentTerm" {
		return write()
	}
	if retryWrite(s.log, s.ended, write) != nil {
		runtime.Goexit() // it is one of Raft's goroutines, for which an error is the end of the process
	}
	return nil
}

// retryWrite repeats a write that Raft cannot do without. It fails only once ended is closed.
func retryWrite(log *slog.Logger, ended <-chan struct{}, write func() error) error {
	for {
		err := write()
		if err == nil {
			return nil
		}
		log.Error("this node takes no part in its cluster until the disk takes what has to be written", "error", err)
		select {
		case <-time.After(diskPause):
		case <-ended:
			return err
		}
	}
}

// diskPause is how long a disk that takes nothing is left alone.
const diskPause = time.Second

// A snapshotStore is Raft's, which leaves behind what it has written of a snapshot when it is cut off or the disk is full:
// then the disk stays full.
type snapshotStore struct {
	*raft.FileSnapshotStore
	c *Cluster
}

func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, to raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, members, membersIndex, to)
	if err != nil {
		s.c.disk.snapshotEnded(err)
		return nil, errors.Join(err, s.c.removeHalves(fmt.Sprintf("%d-%d-*", term, index)))
	}
	return snapshotSink{sink, s.c}, nil
}

// A snapshotSink is a snapshot that is being written.
type snapshotSink struct {
	raft.SnapshotSink
	c *Cluster
}

// Close puts the snapshot in its place.
func (s snapshotSink) Close() error {
	err := s.c.cfg.Write("snapshot", s.SnapshotSink.Close)
	if err != nil {
		return errors.Join(err, s.Cancel())
	}

	s.c.disk.snapshotEnded(nil) // also for one from the leader, or of a forced recovery
	return nil
}

func (s snapshotSink) Cancel() error {
	err := s.SnapshotSink.Cancel() // which removes nothing where the disk is full
	return errors.Join(err, s.c.removeHalves(s.ID()))
}

// removeHalves removes what is left of snapshots that are not in their place, by a pattern of their ids.
func (c *Cluster) removeHalves(pattern string) error {
	halves, err := filepath.Glob(filepath.Join(c.cfg.Dir, "snapshots", pattern+".tmp"))
	for _, path := range halves {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}
