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
	"github.com/keyferry/keyferry/internal/sys/softhsm"
	"golang.org/x/sys/unix"
)

// writeFile replaces a file atomically, and keeps its owner, permissions and a link to it. A new file gets mode and the account's group.
func writeFile(path string, text []byte, mode fs.FileMode, account systemd.Account) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}

	uid := -1
	gid := int(account.GID)
	if old, err := os.Stat(path); err == nil {
		owner := old.Sys().(*syscall.Stat_t)
		mode = old.Mode().Perm()
		uid = int(owner.Uid)
		gid = int(owner.Gid)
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

// softHSM is a node's private SoftHSM configuration and token directory. Debian's are shared by the group softhsm, and one
// token that root has created there can keep the module from loading for all other users.
type softHSM struct{ conf, tokens string }

// newSoftHSM puts the tokens next to the data directory, not in it, because users clear that to let a node join again.
func newSoftHSM(configPath, dataDir string) *softHSM {
	return &softHSM{filepath.Join(filepath.Dir(configPath), "softhsm2.conf"), filepath.Clean(dataDir) + "-softhsm"}
}

// prepare creates the file and the directory, unless the file exists: it may name a directory with tokens.
func (s *softHSM) prepare(account systemd.Account) error {
	if _, err := os.Lstat(s.conf); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(s.tokens)); err != nil {
		return err
	}

	switch err := os.Mkdir(s.tokens, 0o700); {
	case errors.Is(err, fs.ErrExist): // from an earlier installation
	case err != nil:
		return err
	default:
		if err := os.Lchown(s.tokens, int(account.UID), int(account.GID)); err != nil {
			os.Remove(s.tokens)
			return err
		}
	}

	text := "# SoftHSM for Keyferry. Run SoftHSM's tools as the user " + account.User + ", or the daemon cannot read what they create.\n" +
		softhsm.Settings(s.tokens)
	return writeFile(s.conf, []byte(text), 0o644, account)
}
