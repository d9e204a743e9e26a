// This file uploads to an SFTP server, so that an interrupted upload is never taken for a backup.

package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
)

// An upload is renamed after it has been read back. On a server that cannot rename, it has its final name from the start,
// and empty marker files show its state: it is unfinished while NAME.started exists without NAME.complete.
const (
	started  = ".started"
	complete = ".complete"
)

// finished removes unfinished uploads from a listing.
func finished(found []entry) []entry {
	there := map[string]bool{}
	for _, e := range found {
		there[e.name] = true
	}
	return slices.DeleteFunc(found, func(e entry) bool { return there[e.name+started] && !there[e.name+complete] })
}

func (s *sftpServer) Put(ctx context.Context, from io.ReaderAt, size int64, m backup.Manifest) error {
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	left, _ := c.entries(backup.FilePrefix(m.Cluster.Name, m.Node)) // remove interrupted uploads first, since they may be what fills the disk
	for _, e := range left {
		if leftOver(e.name, m) {
			c.Remove(c.path(e.name))
		}
	}
	return c.store(m.FileName(), from, size)
}

func (s *sftpServer) store(ctx context.Context, name string, from io.ReaderAt, size int64) error {
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.store(name, from, size)
}

func (c connection) store(name string, from io.ReaderAt, size int64) error {
	taken, err := c.has(name)
	switch {
	case err != nil:
		return err
	case taken && !c.unfinished(name):
		return existsError(c.path(name))
	case taken || c.to.noRename.Load():
		return c.storeInPlace(name, from, size, taken)
	}

	part := name + "." + strings.ToLower(rand.Text()[:8]) + partSuffix // random, so that leftovers of an earlier attempt do not collide
	if err := c.upload(part, os.O_EXCL, from, size); err != nil {
		c.Remove(c.path(part)) // if removing is not allowed, the name shows that the file is incomplete
		return err
	}
	if err := c.Rename(c.path(part), c.path(name)); !refused(err) { // a rename replaces nothing
		return c.failed("rename", err)
	}

	c.Remove(c.path(part))
	c.to.noRename.Store(true)
	if in, err := c.open(name); err == nil { // in an append-only directory, a rename creates the new name before it fails
		defer in.Close()
		if readBack(in, from, size) == nil {
			return nil
		}
	}
	return c.store(name, from, size)
}

// storeInPlace uploads a file under its final name. With again, it overwrites an unfinished upload of that name.
func (c connection) storeInPlace(name string, from io.ReaderAt, size int64, again bool) error {
	if err := c.mark(name + started); err != nil {
		return err
	}

	mode := os.O_EXCL
	if again {
		mode = os.O_TRUNC
	}
	if err := c.upload(name, mode, from, size); err != nil {
		return err
	}
	if c.Remove(c.path(name+started)) == nil {
		return nil
	}
	return c.mark(name + complete)
}

func (c connection) has(name string) (bool, error) {
	_, err := c.Lstat(c.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, c.failed("list", err)
}

// unfinished reports whether the file is known to be an upload that was cut off.
func (c connection) unfinished(name string) bool {
	begun, _ := c.has(name + started)
	ended, err := c.has(name + complete)
	return begun && !ended && err == nil
}

// mark creates an empty file, unless it exists.
func (c connection) mark(name string) error {
	if there, err := c.has(name); there || err != nil {
		return err
	}
	f, err := c.OpenFile(c.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err == nil {
		err = f.Close()
	}
	return c.failed("create", err)
}

// upload writes a file, syncs it if the server can, and reads it back.
func (c connection) upload(name string, mode int, from io.ReaderAt, size int64) error {
	to, err := c.OpenFile(c.path(name), os.O_WRONLY|os.O_CREATE|mode)
	if err != nil {
		return c.failed("create", err)
	}

	_, err = to.ReadFrom(uploadReader{io.NewSectionReader(from, 0, size), c.moved})
	if _, syncs := c.HasExtension("fsync@openssh.com"); err == nil && syncs {
		if err = to.Sync(); errors.Is(err, fs.ErrPermission) { // a server may offer what this user may not do
			err = nil
		}
	}

	closing := to.Close()
	if err == nil {
		err = closing
	}
	if err != nil {
		return c.failed("write", err)
	}

	in, err := c.open(name)
	if err != nil {
		return readBackError{err}
	}
	defer in.Close()
	return readBack(in, from, size)
}
