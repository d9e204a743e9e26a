package restoreflow

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

const maxFiles = 2000

// A fileSet holds the backups that people have given to the node. They are on disk, and still encrypted.
type fileSet struct {
	dataDir string

	mu    sync.Mutex
	known map[string]*file  // by path
	given map[string]string // by path: the names under which people gave them, since the daemon started
}

// A file is one backup. Its manifest is only a claim until a recovery code has opened it.
type file struct {
	backup.Manifest
	path  string
	given string // see File

	compared atomic.Pointer[comparison] // nil until compareSteps is done with it

	mu     sync.Mutex
	keys   map[slotKey]model.FoundKey // nil until it was opened
	then   *state.State               // only its inventories; nil until they are needed
	tokens []slots.Secret             // likewise
	err    error                      // why it cannot be opened
}

// A File describes a backup that the node has for the restore.
type File struct {
	Name    string    `json:"name"`
	Node    string    `json:"node"` // the node that created it
	Created time.Time `json:"created"`
	Check   string    `json:"check"` // the check value of its recovery code

	Given string `json:"given_as,omitempty"` // the name or path under which it was added
}

// Title names the file as the person who added it knows it.
func (f File) Title() string {
	if f.Given == "" || filepath.Base(f.Given) == f.Name {
		return cmp.Or(f.Given, f.Name)
	}
	return f.Given + " (" + f.Name + ")"
}

func (f *file) view() File {
	return File{Name: f.FileName(), Node: f.Node, Created: f.Created, Check: model.CheckValue(f.Domain), Given: f.given}
}

func (s *fileSet) dir() string { return filepath.Join(s.dataDir, "restore-files") }

// list returns the files, the one with the longest audit chain first. They include the one from which the cluster was restored.
func (s *fileSet) list() (list []*file, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries, err := os.ReadDir(s.dir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("listing the backups for the restore: %w", err)
	}

	var paths []string
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".backup" {
			paths = append(paths, filepath.Join(s.dir(), e.Name()))
		}
	}

	known := map[string]*file{}
	for _, path := range append(paths, restore.UploadedPath(s.dataDir)) {
		f := s.known[path]
		if f == nil {
			if f, err = peek(path); err != nil { // the flow asks for it again if it lacks keys
				continue
			}
			f.given = s.given[path]
		}
		known[path] = f
		if !slices.ContainsFunc(list, f.isCopyOf) {
			list = append(list, f)
		}
	}

	s.known = known
	slices.SortStableFunc(list, func(a, b *file) int {
		return cmp.Or(cmp.Compare(b.Audit.Seq, a.Audit.Seq), cmp.Compare(b.Index, a.Index), b.Created.Compare(a.Created))
	})
	return list, nil
}

// isCopyOf also compares the signers, so that a forged file cannot hide a real one.
func (f *file) isCopyOf(other *file) bool {
	return f.ID == other.ID && bytes.Equal(f.Identity, other.Identity)
}

func peek(path string) (*file, error) {
	r, size, err := files.OpenRegular(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	m, err := backup.Peek(r, size)
	return &file{Manifest: m, path: path}, err
}

// store writes a verified backup, named by its digest.
func (s *fileSet) store(digest []byte, given string, from io.Reader) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := filepath.Join(s.dir(), fmt.Sprintf("%x.backup", digest))
	if len(s.known) >= maxFiles && s.known[path] == nil {
		return acts.Refuse("a restore takes at most %d backups: choose the newest ones, and those that the plan asks for", maxFiles)
	}
	if err := errors.Join(os.MkdirAll(s.dir(), 0o700), files.SyncDir(s.dataDir)); err != nil {
		return err
	}
	delete(s.known, path)
	s.given[path] = given
	return files.Replace(path, func(to *os.File) error { _, err := io.Copy(to, from); return err })
}

func (s *fileSet) removeAll() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = nil
	clear(s.given)
	return errors.Join(os.RemoveAll(s.dir()), os.RemoveAll(restore.UploadedPath(s.dataDir)), spares.Forget(s.dataDir))
}

// Add verifies a backup as far as possible without the recovery code, and keeps it until the restore is finished. It also takes the
// file of a spare card. name is what the person calls the file, and may be empty.
func (f *Flow) Add(actor model.Actor, name string, from io.Reader) (File, error) {
	m, err := f.current()
	if err != nil {
		return File{}, err
	}

	f.countArrival(1)
	defer f.countArrival(-1)

	digest := sha256.New()
	held, size, err := backups.Hold(f.node.Dir, io.TeeReader(from, digest))
	if err != nil {
		return File{}, err
	}
	defer held.Close()

	if content, is := spareFile(held, size); is {
		var known model.Backup
		if m != nil {
			known = m.State().Backup
		}
		if err := m.note(actor, model.NoteRestoreFile, "the file of a spare card"); err != nil {
			return File{}, err
		}
		return f.addSpare(content, known)
	}

	b, err := backup.Read(held, size)
	if err != nil {
		return File{}, acts.Refusing(err)
	}
	if m != nil && b.Manifest.Cluster.ID != m.State().Cluster.ID {
		return File{}, acts.Refuse("this backup is of another cluster (%s)", acts.Clipped(b.Manifest.Cluster.Name))
	}
	if err := m.note(actor, model.NoteRestoreFile, b.Manifest.FileName()); err != nil {
		return File{}, err
	}
	defer f.changed()

	name = acts.Line(name)
	if err := spares.Keep(f.node.Dir, spares.FromLater, spares.In(b.Manifest.Lock)); err != nil {
		return File{}, fmt.Errorf("keeping the backup on this node: %w", err)
	}
	if err := f.files.store(digest.Sum(nil), name, io.NewSectionReader(held, 0, size)); err != nil {
		return File{}, fmt.Errorf("keeping the backup on this node: %w", err)
	}
	_, err = f.files.list()
	return (&file{Manifest: b.Manifest, given: name}).view(), err
}

func (f *Flow) countArrival(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.adding += n
	f.added = time.Now()
}

// expectsFiles reports whether more files may be on their way. The steps wait for them, because the last one may say that a key of the
// first was destroyed. If such a file comes too late, the checklist names the key.
func (f *Flow) expectsFiles() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.adding > 0 || time.Since(f.added) < pause
}

// Discard removes the files and codes from a node that has not restored the cluster yet.
func (f *Flow) Discard() error {
	f.node.Upload.Forget() // waits for a restore that is being committed
	if err := f.node.MayEnter(); err != nil {
		return err
	}
	f.Stop()
	return f.files.removeAll()
}

// errNoCode means that the flow does not have the recovery code of a file.
var errNoCode = errors.New("its recovery code was not entered")

// read verifies a file, and calls use with its recovery code.
func (f *Flow) read(from *file, use func(*backup.File, *backup.Code) error) error {
	typed := f.code(from.Domain)
	defer clear(typed)
	code, err := backup.ParseCode(typed)
	if err != nil {
		return errNoCode
	}
	defer code.Clear()

	r, size, err := files.OpenRegular(from.path)
	if err != nil {
		return err
	}
	defer r.Close()

	b, err := backup.Read(r, size)
	if err != nil {
		return err
	}
	return use(b, code)
}

func (f *Flow) inspect(from *file) (c *restore.Contents, err error) {
	err = f.read(from, func(b *backup.File, code *backup.Code) error {
		c, err = restore.Inspect(b, code)
		return err
	})
	return c, err
}
