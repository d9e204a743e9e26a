package configure

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/keyferry/keyferry/internal/daemon/systemd"
	"github.com/keyferry/keyferry/internal/sys/files"
	"golang.org/x/sys/unix"
)

// writeFile replaces a file atomically, and keeps its owner, permissions and a link to it. A new file gets mode and the account's group.
func writeFile(path string, text []byte, mode fs.FileMode, account systemd.Account) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	uid, gid := -1, int(account.GID)
	if old, err := os.Stat(path); err == nil {
		owner := old.Sys().(*syscall.Stat_t)
		uid, gid, mode = int(owner.Uid), int(owner.Gid), old.Mode().Perm()
	}
	dir := filepath.Dir(path)
	if err := makeDir(dir); err != nil {
		return err
	}
	if err := files.Replace(path, func(f *os.File) error {
		_, err := f.Write(text)
		return cmp.Or(err, f.Chown(uid, gid), f.Chmod(mode), copyACL(path, f))
	}); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return files.SyncDir(dir)
}

// makeDir creates the missing directories of a path, so that the daemon can traverse them regardless of root's umask.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return cmp.Or(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
}

// copyACL preserves the permissions that setfacl has granted.
func copyACL(from string, to *os.File) error {
	const name = "system.posix_acl_access"
	acl := make([]byte, 64<<10)
	n, err := unix.Getxattr(from, name, acl)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	if err != nil {
		return err
	}
	return unix.Fsetxattr(int(to.Fd()), name, acl[:n], 0)
}
