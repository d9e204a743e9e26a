package worker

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
	"github.com/keyferry/keyferry/internal/sys/files"
)

// A journal lists the objects that must not stay if the worker is killed. Each entry is a file beside the module's lock file.
type journal struct {
	prefix string // of the files; empty if entries end with the process

	mu        sync.Mutex
	abandoned []*journalEntry // their operation is over, and their objects may still exist
}

// A journalEntry says how to recognize the objects of one call. It has nothing secret.
type journalEntry struct {
	Token     string
	Intent    intent
	Temporary bool     `json:",omitempty"`
	Identity  []byte   `json:",omitempty"` // see creation; only if the module may ignore the names
	CopyOf    []byte   `json:",omitempty"`
	Before    []string `json:",omitempty"` // the objects that could be mistaken for the new one, and were there before

	// Place is the number at which a family unwraps a key. It was free.
	Place uint `json:",omitempty"`
	// Replaced says instead that the key in that place is getting another certificate, and is the old one.
	Replaced []byte `json:",omitempty"`

	// Importing stands instead for a batch of keys, on a token that had no unfinished object. See sweep.
	Importing bool `json:",omitempty"`

	path  string
	tried time.Time // to remove its objects
}

const journalSuffix = ".journal"

// openJournal reads what earlier workers have left. An entry that cannot be read proves nothing, and is dropped.
func openJournal(prefix string) *journal {
	j := &journal{prefix: prefix}
	if !j.isPersistent() {
		return j
	}
	found, _ := os.ReadDir(filepath.Dir(prefix))
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), filepath.Base(prefix)+".") || !strings.HasSuffix(f.Name(), journalSuffix) {
			continue
		}
		e := &journalEntry{path: filepath.Join(filepath.Dir(prefix), f.Name())}
		if text, err := os.ReadFile(e.path); err == nil {
			j.end(e, json.Unmarshal(text, e) != nil)
		}
	}
	return j
}

func (j *journal) isPersistent() bool { return j.prefix != "" }

func (j *journal) add(e *journalEntry) error {
	if !j.isPersistent() {
		return nil
	}
	e.path = j.prefix + "." + rand.Text()[:10] + journalSuffix
	text, err := json.Marshal(e)
	switch {
	case err != nil:
	case e.Importing: // its loss leaves no key behind, so a new key does not wait for the disk
		err = os.WriteFile(e.path, text, 0o600)
	default:
		err = files.Write(e.path, text, 0o600)
	}
	if err != nil {
		return &hsm.Error{Code: hsm.Internal, Detail: fmt.Sprintf("writing the journal of new objects: %v", err), Advice: "Check the disk of the data directory"}
	}
	return nil
}

// end drops an entry if it is settled: its objects are gone, or are to stay. Otherwise it is abandoned.
func (j *journal) end(e *journalEntry, settled bool) {
	if e == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.abandoned = slices.DeleteFunc(j.abandoned, func(other *journalEntry) bool { return other == e })
	if !settled {
		j.abandoned = append(j.abandoned, e)
	} else if e.path != "" && os.Remove(e.path) == nil && e.Identity != nil {
		files.SyncDir(filepath.Dir(e.path)) // after a power cut, it must not stand for a key that was renamed since
	}
}

// takeDue returns the abandoned entries of a token that were not tried within pause.
func (j *journal) takeDue(token string, importing bool, pause time.Duration) (list []*journalEntry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.abandoned {
		if e.Token == token && e.Importing == importing && time.Since(e.tried) >= pause {
			e.tried, list = time.Now(), append(list, e)
		}
	}
	return list
}
