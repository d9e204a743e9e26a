package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// Raft's heartbeats and elections need hardly any writes. So a node whose disk is full could win each election, and a leader whose
// disk hangs would keep the lead, while neither can commit anything.

const (
	// stallLimit is how long a write may take before the disk counts as hanging. A busy one needs a few seconds.
	stallLimit = 10 * time.Second

	// probeSize is enough for several log entries.
	probeSize = 1 << 20
)

// A diskWatch knows whether the writes of Raft succeed.
type diskWatch struct {
	mu      sync.Mutex
	running map[string]time.Time // when each running write began, by the place that Config.Write names
	failed  error                // of the last write to the log
	unsaved error                // of the last snapshot; see snapshot_watch.go

	probing sync.Mutex // held while mayLead tests the disk
}

// around wraps next, a Config.Write, so that d sees how long each write takes and whether it fails. Snapshots are left out, because large
// ones are slow.
func (d *diskWatch) around(next func(string, func() error) error) func(string, func() error) error {
	d.running = map[string]time.Time{}
	return func(place string, write func() error) error {
		if place == "snapshot" {
			return next(place, write)
		}

		d.mu.Lock()
		d.running[place] = time.Now()
		d.mu.Unlock()

		err := next(place, write)
		d.mu.Lock()
		defer d.mu.Unlock()

		delete(d.running, place)
		if place == "raft log" {
			d.failed = err
		}
		return err
	}
}

// stalled returns an error while a write hangs.
func (d *diskWatch) stalled() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, began := range d.running {
		if time.Since(began) > stallLimit {
			return fmt.Errorf("a write has not finished within %s", stallLimit)
		}
	}
	return nil
}

// trouble returns why this node cannot write its log, or nil.
func (d *diskWatch) trouble() error {
	if err := d.stalled(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed
}

// DiskError returns why this node cannot write to its disk, or nil.
func (c *Cluster) DiskError() error { return c.disk.trouble() }

// mayLead is like DiskError, but after a failed write it tests the disk with a temporary file. Without a leader nothing is written to the
// log, so nothing else would show that the disk has recovered.
func (c *Cluster) mayLead() error {
	if err := c.disk.stalled(); err != nil {
		return err
	}

	c.disk.probing.Lock()
	defer c.disk.probing.Unlock()
	if c.disk.trouble() == nil {
		return nil
	}

	return c.cfg.Write("raft log", func() error {
		f, err := os.Create(filepath.Join(c.cfg.Dir, "probe.tmp"))
		if err != nil {
			return err
		}
		_, err = f.Write(make([]byte, probeSize))
		return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	})
}
