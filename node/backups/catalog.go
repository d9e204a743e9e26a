package backups

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/store"
)

// A catalog is what this node knows of its stored backups. A record that is lost costs no backup: a survey reads the file again.
type catalog struct {
	h       *acts.Host
	mu      sync.Mutex
	records backedup.Catalog // replaced, never changed
}

func (c *catalog) load(h *acts.Host) error {
	c.h = h
	records, err := store.All[backedup.Record](h.Store, store.BackupFiles)
	c.records = backedup.NewCatalog(records)
	return err
}

func (c *catalog) get() backedup.Catalog {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.records
}

func keyOf(r backedup.Record) string { return r.Target + "/" + r.File }

func (c *catalog) put(r backedup.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.write(r)
}

// add is put for a file that a survey has found. It keeps the better record of a backup that was stored at that moment.
func (c *catalog) add(r backedup.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.find(r) < 0 {
		c.write(r)
	}
}

func (c *catalog) has(target, file string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.find(backedup.Record{Target: target, File: file}) >= 0
}

func (c *catalog) find(r backedup.Record) int {
	return slices.IndexFunc(c.records, func(o backedup.Record) bool { return o.Target == r.Target && o.File == r.File })
}

func (c *catalog) write(r backedup.Record) {
	c.records = c.records.Put(r)
	if err := c.h.Store.Put(store.BackupFiles, keyOf(r), r); err != nil {
		c.h.Log.Error("it is not stored what a backup contains", "file", keyOf(r), "error", err)
	}
}

// update changes a record, unless it has been dropped.
func (c *catalog) update(r backedup.Record, change func(*backedup.Record)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := c.find(r); i >= 0 {
		r = c.records[i]
		change(&r)
		c.write(r)
	}
}

func (c *catalog) drop(r backedup.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records = c.records.Without(r)
	if err := c.h.Store.Drop(store.BackupFiles, keyOf(r)); err != nil {
		c.h.Log.Warn("the record of a deleted backup stays", "file", keyOf(r), "error", err)
	}
}

// noteDrills remembers the backups that have failed a drill on whichever node, and reports whether there is a new one.
func (c *catalog) noteDrills(s *cluster.State) (failure bool) {
	for _, r := range c.get() {
		if failed := r.FailedAfter(s.Backup.Drills); failed != r.Failed {
			c.update(r, func(r *backedup.Record) { r.Failed = failed })
			failure = failure || failed
		}
	}
	return failure
}

// Learn completes the records of a backup that was opened with the recovery code. s is the state in it, and found has the
// fingerprints of its keys, by slot.
func (b *Backups) Learn(m backup.Manifest, s *cluster.State, found map[string][]string) {
	for _, r := range b.catalog.get() {
		if r.ID == m.ID && (r.Partial || r.Guards == "") {
			b.catalog.update(r, func(r *backedup.Record) { *r = r.Learn(m, s, found) })
		}
	}
}
