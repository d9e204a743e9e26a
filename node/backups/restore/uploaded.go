// This file keeps the backup from which a cluster was restored until the checklist is finished, so that nobody has to upload it again
// for its keys. The backup is encrypted, and the recovery code is not kept.

package restore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// Uploaded names the kept backup wherever a stored backup can be chosen. It cannot be mistaken for one, because the names of stored
// backups contain a slash.
const Uploaded = "uploaded"

// UploadedPath returns the path of the kept backup in a data directory.
func UploadedPath(dir string) string { return filepath.Join(dir, "uploaded-backup.tar") }

// keepUploaded copies a backup to the data directory. It runs before the node commits to the restore, so an incomplete copy is never
// used.
func keepUploaded(dir string, from io.ReaderAt) error {
	f, err := os.OpenFile(UploadedPath(dir), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, io.NewSectionReader(from, 0, math.MaxInt64)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close(), store.SyncDir(dir)); err != nil {
		return errors.Join(fmt.Errorf("the backup cannot be kept on this node, so nothing was restored: %w", err), removeUploaded(dir))
	}
	return nil
}

func removeUploaded(dir string) error {
	if err := os.Remove(UploadedPath(dir)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// HasUploaded reports whether this node has the backup from which the cluster was restored.
func (rs *Restores) HasUploaded() bool {
	_, err := os.Stat(UploadedPath(rs.deps.Dir))
	return err == nil && rs.h.State().Unfinished()
}

// OpenUploaded opens the backup from which the cluster was restored. The caller closes it.
func (rs *Restores) OpenUploaded() (f *os.File, size int64, err error) {
	if !rs.HasUploaded() {
		return nil, 0, acts.Refuse("node %s has no uploaded backup: only the node that restored the cluster keeps it, until the checklist is finished. "+
			"Choose a file or a stored backup", rs.h.Name())
	}
	if f, err = os.Open(UploadedPath(rs.deps.Dir)); err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// keep keeps the file of a backup that is about to be restored, and notes which backups have the keys.
func (u *Upload) keep(c *Contents) error {
	// Keys that cannot be read do not stop the restore of the cluster. The checklist then asks for another backup.
	c.Keys, _ = KeysIn(c.From, c.Code)
	c.Keys = checklist.Locate(c.State, c.From.Manifest.Node, c.Keys)
	return keepUploaded(u.deps.Dir, u.file)
}
