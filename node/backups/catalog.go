// This file stores the node's records of its backups: which file is at which destination, and what it contains.

package backups

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A localCatalog holds the records of this node's stored backups. Losing a record loses no backup: a survey reads the file again.
type localCatalog struct {
	h       *acts.Host
	mu      sync.Mutex
	records catalog.Catalog // replaced, never changed
}

func (c *localCatalog) load(h *acts.Host) error {
	c.h = h
	records, err := store.All[catalog.Record](h.Store, store.BackupFiles)
	c.records = catalog.NewCatalog(records)
	return err
}

func (c *localCatalog) get() catalog.Catalog {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.records
}

func keyOf(r catalog.Record) string { return r.Target + "/" + r.File }

func (c *localCatalog) put(r catalog.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.write(r)
}

// add is put for a file that a survey has found. It does not replace an existing record: a backup that was stored during the survey
// has a better one.
func (c *localCatalog) add(r catalog.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.find(r) < 0 {
		c.write(r)
	}
}

func (c *localCatalog) has(target, file string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.find(catalog.Record{Target: target, File: file}) >= 0
}

func (c *localCatalog) find(r catalog.Record) int {
	return slices.IndexFunc(c.records, func(o catalog.Record) bool { return o.Target == r.Target && o.File == r.File })
}

func (c *localCatalog) write(r catalog.Record) {
	c.records = c.records.Put(r)
	if err := c.h.Store.Put(store.BackupFiles, keyOf(r), r); err != nil {
		c.h.Log.Error("it is not stored what a backup contains", "file", keyOf(r), "error", err)
	}
}

// update changes a record, unless it has been dropped.
func (c *localCatalog) update(r catalog.Record, change func(*catalog.Record)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := c.find(r); i >= 0 {
		r = c.records[i]
		change(&r)
		c.write(r)
	}
}

func (c *localCatalog) drop(r catalog.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records = c.records.Without(r)
	if err := c.h.Store.Drop(store.BackupFiles, keyOf(r)); err != nil {
		c.h.Log.Warn("the record of a deleted backup stays", "file", keyOf(r), "error", err)
	}
}

// noteDrills marks the backups that have failed a drill on any node, and reports whether it has marked one now.
func (c *localCatalog) noteDrills(s *state.State) (failure bool) {
	for _, r := range c.get() {
		if failed := r.FailedAfter(s.Backup.Drills); failed != r.Failed {
			c.update(r, func(r *catalog.Record) { r.Failed = failed })
			failure = failure || failed
		}
	}
	return failure
}

// Learn completes the records of a backup that was opened with the recovery code. s is the state in it, and found has the
// fingerprints of its keys, by slot.
func (b *Backups) Learn(m backup.Manifest, s *state.State, found map[string][]string) {
	for _, r := range b.catalog.get() {
		if r.ID == m.ID && (r.Partial || r.Guards == "") {
			b.catalog.update(r, func(r *catalog.Record) { *r = r.Learn(m, s, found) })
		}
	}
}
