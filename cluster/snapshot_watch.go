package cluster

import "github.com/hashicorp/raft"

// Raft only logs a snapshot that fails, and tries again later. Meanwhile the log is not shortened, and grows until the disk is full.

// A watchedSnapshot is one that Raft has asked for. It lets the Cluster remember whether it was saved.
type watchedSnapshot struct {
	snapshot
	c *Cluster
}

func (s watchedSnapshot) Persist(sink raft.SnapshotSink) error {
	err := s.snapshot.Persist(sink)
	s.c.disk.snapshotEnded(err)
	return err
}

func (d *diskWatch) snapshotEnded(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsaved = err
}

// SnapshotError returns why this node's last attempt to save a snapshot has failed, or nil.
func (c *Cluster) SnapshotError() error {
	c.disk.mu.Lock()
	defer c.disk.mu.Unlock()
	return c.disk.unsaved
}
