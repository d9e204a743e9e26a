package audit

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
)

// asideSuffix marks a damaged file that was replaced. It is kept as evidence until somebody deletes it.
const asideSuffix = ".damaged"

// A sighting is what a file was like when it was last read.
type sighting struct {
	info    fs.FileInfo // nil: read it again
	problem error       // why it is not in the index
}

func (s sighting) unchanged(now fs.FileInfo) bool {
	return s.info != nil && s.info.Size() == now.Size() && s.info.ModTime().Equal(now.ModTime())
}

var errSetAside = errors.New("it was damaged, and has been set aside")

// scan compares the directory with the index. It reads the files that are new or look different, or with thorough all of them.
func (a *Archive) scan(s *state.State, thorough bool) error {
	list, err := os.ReadDir(a.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	there := map[string]bool{}
	for _, e := range list {
		name := e.Name()
		there[name] = true
		if temporary, _ := filepath.Match(files.TempPattern, name); temporary { // of a write that was interrupted
			os.Remove(filepath.Join(a.dir, name))
		} else if original, aside := strings.CutSuffix(name, asideSuffix); aside && fileName.MatchString(original) {
			a.seen[name] = sighting{problem: errSetAside}
		} else if fileName.MatchString(name) {
			a.look(s, name, thorough)
		}
	}

	maps.DeleteFunc(a.seen, func(name string, _ sighting) bool { return !there[name] })
	for name := range a.index.Files {
		if !there[name] {
			a.h.Log.Error("an audit file was deleted", "file", filepath.Join(a.dir, name))
			a.index.noteDeleted(name, a.h.Now())
		}
	}

	maps.DeleteFunc(a.index.Deleted, func(_ string, at time.Time) bool { return a.h.Now().Sub(at).Abs() > AlertWindow })
	if thorough {
		a.verified = time.Now()
	}
	return nil
}

// look puts a file into the index if it is intact, and takes it out if not.
func (a *Archive) look(s *state.State, name string, again bool) {
	before := a.seen[name]
	info, err := os.Stat(filepath.Join(a.dir, name))
	if err == nil && before.unchanged(info) && !again {
		return
	}

	f, known := a.index.Files[name]
	content, err := a.readFile(name)
	switch {
	case err != nil:
		info = nil // its permissions may be corrected
	case !known || digest(content) != f.SHA256: // the copy of another node has other bytes, and is as good
		f, err = a.inspect(s, content)
		if err == nil && f.Name != name {
			err = fmt.Errorf("it has the content of %s", f.Name)
		}
		// The file claims to be of another cluster, but was in the index or damaged before, so it counts as damaged.
		if err == errForeign && (known || isDamage(before.problem)) {
			err = errors.New("its header was changed")
		}
	}

	a.seen[name] = sighting{info, err}
	if err == nil {
		a.index.Files[name] = f
		return
	}

	delete(a.index.Files, name)
	if isDamage(err) && before.problem == nil {
		a.h.Log.Error("an audit file is damaged", "file", filepath.Join(a.dir, name), "error", err)
	}
}

func isDamage(problem error) bool { return problem != nil && problem != errForeign }

func (a *Archive) readFile(name string) ([]byte, error) {
	path := filepath.Join(a.dir, name)
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readContent(f)
}

// add stores a file that inspect has accepted. It sets a damaged one of that name aside.
func (a *Archive) add(f File, content []byte) error {
	name := f.Name
	path := filepath.Join(a.dir, f.Name)
	err := a.h.Write("audit file", func() error {
		if err := os.MkdirAll(a.dir, 0o700); err != nil {
			return err
		}

		if isDamage(a.seen[name].problem) {
			if err := os.Rename(path, path+asideSuffix); err != nil {
				return err
			}
			a.seen[name+asideSuffix] = sighting{problem: errSetAside}
		}

		delete(a.seen, name)
		if err := files.Write(path, content, 0o600); err != nil {
			return err
		}
		return files.SyncDir(filepath.Dir(a.dir))
	})
	if err == nil {
		a.index.Files[name] = f
	}
	return err
}
