package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
)

// An index lists the intact files of an archive. It is in the node's database, so that the loss of the whole directory shows.
// A lost index is rebuilt from the files.
type index struct {
	Cluster string
	From    uint64               // the first entry that the node is expected to have; 0 until that is known
	Earlier string               // why not those before it; see ArchiveStatus
	Files   map[string]File      // by name
	Deleted map[string]time.Time // files that somebody else has deleted lately, and when that was noticed
}

const indexKey = "archive" // in store.Trail

func (a *Archive) loadIndex() {
	var err error
	switch a.index, err = store.Get[index](a.h.Store, store.Trail, indexKey); {
	case errors.Is(err, store.ErrAbsent):
		_, err := store.Get[ownCheckpoint](a.h.Store, store.Trail, store.Single)
		a.upgraded = err == nil
	case err != nil:
		a.h.Log.Error("the list of audit files cannot be read; the files are verified again", "error", err)
		a.index = index{}
	default:
		a.saved, _ = json.Marshal(a.index)
	}
}

// saveIndex stores the index if it has changed.
func (a *Archive) saveIndex() error {
	text, err := json.Marshal(a.index)
	if err != nil || bytes.Equal(text, a.saved) {
		return err
	}
	if err := a.h.Store.Put(store.Trail, indexKey, json.RawMessage(text)); err != nil {
		return fmt.Errorf("the list of the files cannot be stored: %w", err)
	}
	a.saved = text
	return nil
}

// beginWith stores that the entries before first are no longer expected, and why.
func (a *Archive) beginWith(first uint64, why string) error {
	before := a.index
	a.index.From = first
	a.index.Earlier = why
	err := a.saveIndex()
	if err != nil {
		a.index = before
	}
	return err
}

// extend lowers From to first, the oldest entry that the node has without a gap. If the node later loses these entries, that counts as a gap.
func (x *index) extend(first uint64) {
	if first == 1 {
		x.From = 1
		x.Earlier = ""
	}
	x.From = min(x.From, first)
}

func (x *index) noteDeleted(name string, at time.Time) {
	if x.Deleted == nil {
		x.Deleted = map[string]time.Time{}
	}
	x.Deleted[name] = at
	delete(x.Files, name)
}

// A chain is the files whose hashes lead to a state without a gap. Only they are known to be of its history: after a restore
// or a repair, a node can have other entries with the same numbers.
type chain struct {
	older  []File // with the entries that have left the state, the oldest first
	newer  []File // with entries that it still has
	first  uint64 // the first entry of older, or else of the state
	before string // the hash before that entry
}

// chain returns the chain of a state that has entries.
func (x *index) chain(s *state.State) chain {
	c := chain{first: s.Audit[0].Seq, before: s.AuditBase}
	byHash := map[string]File{}
	for _, f := range x.Files {
		byHash[f.Hash] = f
		if e, ok := s.EntryAt(f.Last); ok && e.Hash == f.Hash {
			c.newer = append(c.newer, f)
		}
	}

	for f, ok := byHash[c.before]; ok && f.Last+1 == c.first; f, ok = byHash[c.before] {
		c.older = append(c.older, f)
		c.first = f.First
		c.before = f.Before
	}
	slices.Reverse(c.older)
	return c
}

func (c chain) files() []File { return slices.Concat(c.older, c.newer) }

// gap returns the entries before a chain that the node should have, and has in no file; zeros if there are none.
func (x *index) gap(c chain) (from, to uint64) {
	if from = max(x.From, 1); c.first <= from {
		return 0, 0
	}
	for _, f := range x.Files {
		if f.Last+1 < c.first {
			from = max(from, f.Last+1)
		}
	}
	return from, c.first - 1
}
