// This file is a write-ahead log for the creation of objects. Before a call that could leave an unwanted object on the token if
// the worker is killed, the worker writes an entry that says how to recognize that object. The next worker reads the entries, and
// tokens/leftovers.go removes their objects.

package p11

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
)

// A Journal holds the entries of one module. Each entry is a file next to the module's lock file.
type Journal struct {
	prefix string // of the file names; empty if entries are only kept in memory

	mu        sync.Mutex
	abandoned []*JournalEntry // entries whose operation is over, and whose objects may still exist
}

// A JournalEntry says how to recognize the objects of one call. It is stored as JSON, and has nothing secret.
type JournalEntry struct {
	Token     string
	Intent    Intent
	Temporary bool     `json:",omitempty"`
	Identity  []byte   `json:",omitempty"` // public key or check value; only if the module may ignore ID and label
	CopyOf    []byte   `json:",omitempty"`
	Before    []string `json:",omitempty"` // objects that existed before, and could be mistaken for the new one

	// Place is the device's key number into which a family (transfer/owner_key.go) unwraps a key. It was unused before.
	Place uint `json:",omitempty"`
	// Replaced is the old certificate of the key at Place. If it is set, no key is created: the key is getting another certificate.
	Replaced []byte `json:",omitempty"`

	// Importing marks an entry that stands for the import of a whole batch, on a token that had no half-written object before.
	// keymgmt.Sweep uses it.
	Importing bool `json:",omitempty"`

	path  string
	tried time.Time // when the removal of its objects was last tried
}

const journalSuffix = ".journal"

// openJournal reads what earlier workers have left. An entry that cannot be read proves nothing, and is dropped.
func openJournal(prefix string) *Journal {
	j := &Journal{prefix: prefix}
	if !j.IsPersistent() {
		return j
	}

	found, _ := os.ReadDir(filepath.Dir(prefix))
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), filepath.Base(prefix)+".") || !strings.HasSuffix(f.Name(), journalSuffix) {
			continue
		}
		e := &JournalEntry{path: filepath.Join(filepath.Dir(prefix), f.Name())}
		if text, err := os.ReadFile(e.path); err == nil {
			j.End(e, json.Unmarshal(text, e) != nil)
		}
	}

	return j
}

func (j *Journal) IsPersistent() bool { return j.prefix != "" }

// Add writes an entry to disk, unless the journal is only in memory.
func (j *Journal) Add(e *JournalEntry) error {
	if !j.IsPersistent() {
		return nil
	}

	e.path = j.prefix + "." + rand.Text()[:10] + journalSuffix
	text, err := json.Marshal(e)
	switch {
	case err != nil:
	case e.Importing: // losing this entry leaves no key behind, so the import does not wait for fsync
		err = os.WriteFile(e.path, text, 0o600)
	default:
		err = files.Write(e.path, text, 0o600)
	}
	if err != nil {
		return &hsm.Error{Code: hsm.Internal, Detail: fmt.Sprintf("writing the journal of new objects: %v", err), Advice: "Check the disk of the data directory"}
	}
	return nil
}

// End deletes an entry if settled is true, which means that its objects are gone, or are meant to stay. Otherwise the entry is
// abandoned, and its objects are removed later. e may be nil.
func (j *Journal) End(e *JournalEntry, settled bool) {
	if e == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.abandoned = slices.DeleteFunc(j.abandoned, func(other *JournalEntry) bool { return other == e })
	if !settled {
		j.abandoned = append(j.abandoned, e)
	} else if e.path != "" && os.Remove(e.path) == nil && e.Identity != nil {
		files.SyncDir(filepath.Dir(e.path)) // if a power cut brought the entry back, it could match a key that was renamed since
	}
}

// HasAbandoned reports whether any entry is abandoned.
func (j *Journal) HasAbandoned() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.abandoned) > 0
}

// TakeDue returns the abandoned entries of a token that were not tried within pause, and marks them as tried. importing selects
// them by JournalEntry.Importing.
func (j *Journal) TakeDue(token string, importing bool, pause time.Duration) (list []*JournalEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.abandoned {
		if e.Token == token && e.Importing == importing && time.Since(e.tried) >= pause {
			e.tried, list = time.Now(), append(list, e)
		}
	}
	return list
}
