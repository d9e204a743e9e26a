package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/internal/files"
)

// An aside is a dated directory in the data directory, for what a repair moves out of the way. Root works here among files that the
// daemon's user can replace, so no path may lead out of the data directory.
type aside struct {
	root  *os.Root
	name  string
	owner *syscall.Stat_t // of the data directory
}

func newAside(dir string) (*aside, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}

	dated := "set-aside-" + time.Now().UTC().Format("20060102T150405Z")
	a := &aside{root, dated, info.Sys().(*syscall.Stat_t)}
	for n := 2; ; n++ {
		if err = a.mkdir(a.name); !errors.Is(err, fs.ErrExist) {
			break
		}
		a.name = fmt.Sprintf("%s-%d", dated, n)
	}
	if err != nil {
		root.Close()
		return nil, fmt.Errorf("nothing can be set aside in %s: %w", dir, err)
	}
	return a, nil
}

func (a *aside) close() { a.root.Close() }

func (a *aside) path() string { return filepath.Join(a.root.Name(), a.name) }

// own gives a new file to the owner of the data directory, whose daemon must be able to read all of it.
func (a *aside) own(name string) error {
	if os.Geteuid() == int(a.owner.Uid) {
		return nil
	}
	return a.root.Lchown(name, int(a.owner.Uid), int(a.owner.Gid))
}

func (a *aside) mkdir(name string) error {
	if err := a.root.Mkdir(name, 0o700); err != nil {
		return err
	}
	return a.own(name)
}

// move moves a file or directory here, under the same relative path.
func (a *aside) move(path string) error {
	name, err := filepath.Rel(a.root.Name(), path)
	if err != nil {
		return err
	}

	to := a.name
	for part := range strings.SplitSeq(name, string(filepath.Separator)) {
		if err := a.mkdir(to); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		to = filepath.Join(to, part)
	}

	if err := a.root.Rename(name, to); err != nil {
		return fmt.Errorf("%s cannot be set aside: %w", path, err)
	}
	return cmp.Or(files.SyncDir(filepath.Dir(filepath.Join(a.root.Name(), to))), files.SyncDir(filepath.Dir(path)))
}

// copy keeps a copy of a file that is about to be changed.
func (a *aside) copy(name string) error {
	from, err := a.root.Open(name)
	if err != nil {
		return err
	}
	defer from.Close()
	name = filepath.Join(a.name, name)
	to, err := a.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return cmp.Or(err, to.Sync(), to.Close(), a.own(name))
}
