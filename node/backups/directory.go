// This file stores backups in a directory, which may be on a local disk or a network share.

package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/backup"
)

// A Directory is a destination for backups. It uses only basic file operations, so it may be a network share. The
// administrator creates it, because a missing directory may mean that a disk is not mounted.
type Directory struct {
	Name string // for display
	Path string

	// Write, if set, wraps each write, so that tests can make it fail.
	Write func(place string, write func() error) error
}

// A File is a stored backup.
type File struct {
	Name     string
	Size     int64
	Manifest backup.Manifest // as the file says; not verified
	Err      error           // why that cannot be read
}

const (
	filePrefix = "keyferry-"
	fileSuffix = ".tar"
	partSuffix = ".part" // a file that is being written
)

func (d Directory) write(f func() error) error {
	if d.Write == nil {
		return f()
	}
	return d.Write("backup stored", f)
}

func (d Directory) check() error {
	switch info, err := os.Stat(d.Path); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the directory %s does not exist: mount the disk that it is on, or create it", d.Path)
	case err != nil:
		return diskCause(d.Path, err)
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory: correct the setting directory", d.Path)
	}
	return nil
}

// Put stores a backup, and verifies it by reading it back.
func (d Directory) Put(from io.ReaderAt, size int64, m backup.Manifest) error {
	if err := d.check(); err != nil {
		return err
	}
	d.removePartial(m)
	return d.store(context.Background(), m.FileName(), from, size)
}

func (d Directory) store(_ context.Context, name string, from io.ReaderAt, size int64) error {
	path := filepath.Join(d.Path, name)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(diskCause(d.Path, err), existsError(path))
	}
	if err := d.write(func() error { return storeFile(path, io.NewSectionReader(from, 0, size)) }); err != nil {
		os.Remove(path + partSuffix)
		return diskCause(d.Path, err)
	}
	err := d.verify(path, from, size)
	if err != nil {
		os.Remove(path) // the bad file would look like a good backup
	}
	return err
}

// storeFile writes a file under a temporary name, syncs it, and renames it.
func storeFile(path string, from io.Reader) error {
	f, err := os.OpenFile(path+partSuffix, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(path+partSuffix, path)
}

// verify reads back a stored file, and syncs the directory.
func (d Directory) verify(path string, from io.ReaderAt, size int64) error {
	cause := func(err error) error { return diskCause(d.Path, err) }
	f, err := openUncached(path)
	if err != nil {
		return readBackError{cause(err)}
	}
	defer f.Close()
	if err := readBack(downloadReader{in: f, moved: func() {}, cause: cause}, from, size); err != nil {
		return err
	}
	return cause(syncDir(d.Path))
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, syscall.ENOTSUP) { // network file systems may not support it
		return err
	}
	return nil
}

// removePartial removes this node's interrupted uploads.
func (d Directory) removePartial(m backup.Manifest) {
	left, _ := d.find(context.Background(), backup.FilePrefix(m.Cluster.Name, m.Node))
	for _, e := range left {
		if leftOver(e.name, m) {
			os.Remove(filepath.Join(d.Path, e.name))
		}
	}
}

// leftOver reports whether a file is an interrupted upload of the node that created m. It excludes the files of another node whose
// name begins with that node's name.
func leftOver(name string, m backup.Manifest) bool {
	rest, ours := strings.CutPrefix(name, backup.FilePrefix(m.Cluster.Name, m.Node))
	return ours && strings.HasSuffix(rest, partSuffix) && !strings.Contains(rest, "-")
}

// List finds the backups of all nodes and clusters in the directory, the newest first.
func (d Directory) List(ctx context.Context) ([]File, error) {
	if err := d.check(); err != nil {
		return nil, err
	}

	found, err := d.find(ctx, filePrefix)
	if err != nil {
		return nil, err
	}

	files := []File{}
	for _, e := range found {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if isBackupName(e.name) {
			files = append(files, d.peek(e))
		}
	}

	slices.SortFunc(files, newestFirst)
	return files, nil
}

func (d Directory) find(_ context.Context, prefix string) ([]entry, error) {
	all, err := os.ReadDir(d.Path)
	if err != nil {
		return nil, diskCause(d.Path, err)
	}

	var found []entry
	for _, e := range all {
		if !strings.HasPrefix(e.Name(), prefix) || !e.Type().IsRegular() {
			continue
		}
		if info, err := e.Info(); err == nil {
			found = append(found, entry{e.Name(), info.Size()})
		} else if !errors.Is(err, fs.ErrNotExist) { // a file that was just removed is no error
			return nil, diskCause(d.Path, err)
		}
	}

	return found, nil
}

func (d Directory) reach(context.Context) error { return d.check() }

func (d Directory) discard(_ context.Context, name string) (gone bool) {
	err := os.Remove(filepath.Join(d.Path, name))
	return err == nil || errors.Is(err, fs.ErrNotExist)
}

func newestFirst(a, b File) int {
	return cmp.Or(b.Manifest.Created.Compare(a.Manifest.Created), strings.Compare(a.Name, b.Name))
}

// peek describes a backup by its manifest, without verifying it.
func (d Directory) peek(e entry) File {
	file := File{Name: e.name, Size: e.size}
	f, err := os.Open(filepath.Join(d.Path, e.name))
	if err != nil {
		file.Err = diskCause(d.Path, err)
		return file
	}
	defer f.Close()
	file.Manifest, file.Err = backup.Peek(f, file.Size)
	return file
}

// Open opens a backup that List has found.
func (d Directory) Open(name string) (io.ReadCloser, error) {
	if err := checkFileName(name); err != nil {
		return nil, err
	}
	return d.open(context.Background(), name)
}

func (d Directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	if err := d.check(); err != nil {
		return nil, err
	}
	f, err := openUncached(filepath.Join(d.Path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, notFoundError(name)
	} else if err != nil {
		return nil, diskCause(d.Path, err)
	}
	return f, nil
}

// isBackupName reports whether a file may be a backup, by its name.
func isBackupName(name string) bool {
	return strings.HasPrefix(name, filePrefix) && strings.HasSuffix(name, fileSuffix)
}

// checkFileName refuses a name that List cannot have returned.
func checkFileName(name string) error {
	if !isBackupName(name) || strings.ContainsAny(name, "/\\\x00") {
		return fmt.Errorf("%.100q is no name of a backup: \"keyferry backup list\" shows the stored ones", name)
	}
	return nil
}
