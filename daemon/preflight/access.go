package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/internal/text"
	"golang.org/x/sys/unix"
)

const (
	read    = unix.R_OK
	change  = unix.R_OK | unix.W_OK
	fillDir = unix.R_OK | unix.W_OK | unix.X_OK
)

// access asks the kernel, so that access control lists and capabilities are considered.
func access(path string, mode uint32) error {
	return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// readable returns an error if the daemon cannot read a file.
func (c *checker) readable(path string) error {
	// systemd provides credentials only to the running service.
	if strings.HasPrefix(path, "/run/credentials/") && access(path, read) != nil {
		return &remedyError{Unchecked, path + " is a systemd credential, which only the running service can read", "after the start, see \"keyferry status\""}
	}
	if err := c.usable(path, read); err != nil {
		return err
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return failure(path+" is a directory", "name a file")
	}
	return nil
}

// writableDir returns an error if the daemon cannot create files in a directory.
func (c *checker) writableDir(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return failure(path+" is not a directory", "move that file away, or correct the setting")
	}
	return c.usable(path, fillDir)
}

// creatableDir is writableDir for a directory that the daemon or systemd creates if it is missing.
func (c *checker) creatableDir(path string) error {
	if !missing(path) {
		return c.writableDir(path)
	}
	if c.Account.Unit.Provides(path) {
		return nil
	}
	if err := c.sandbox(path, fillDir); err != nil {
		return err
	}

	above := path
	for missing(above) {
		above = filepath.Dir(above)
	}

	if access(above, unix.W_OK|unix.X_OK) == nil {
		return nil
	}
	return failure(fmt.Sprintf("%s does not exist, and user %s cannot create it", path, c.Account.User),
		fmt.Sprintf("install -d -o %s -g %s %s", c.Account.User, c.group(), text.ShellWord(path)))
}

// sandbox returns an error if the unit keeps the daemon from a path. The checks themselves run outside the unit.
func (c *checker) sandbox(path string, mode uint32) error {
	for _, p := range []string{path, resolved(path)} {
		if c.Account.Unit.Hides(p) {
			return failure(systemd.UnitName+" hides "+p+" from the daemon",
				"use a place outside /home and /root, or change ProtectHome= or InaccessiblePaths= with \"systemctl edit keyferry\"")
		}
	}
	if mode&unix.W_OK != 0 && c.Account.Unit.Protects(resolved(path)) {
		return failure(systemd.UnitName+" makes "+path+" read-only for the daemon",
			"use a place below /var, or add it to ReadWritePaths= with \"systemctl edit keyferry\"")
	}
	return nil
}

// usable returns an error if the daemon cannot access path with mode.
func (c *checker) usable(path string, mode uint32) error {
	if err := c.sandbox(path, mode); err != nil {
		return err
	}

	switch err := access(path, mode); {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return failure(path+" does not exist", "create or mount it, or correct the setting")
	case errors.Is(err, unix.EROFS):
		return failure(path+" is on a read-only file system", "mount that for writing, or use another place")
	case errors.Is(err, fs.ErrPermission):
		return c.denied(path, mode)
	default:
		return failure(path+": "+err.Error(), "correct the path, or the file system that it is on")
	}
}

// denied explains a denied access. The cause may be a parent directory.
func (c *checker) denied(path string, mode uint32) error {
	verb := "read"
	if mode&unix.W_OK != 0 {
		verb = "write to"
	}

	problem := fmt.Sprintf("user %s cannot %s %s", c.Account.User, verb, path)
	at, info := lastVisible(path)
	if info == nil {
		return failure(problem, "check the permissions of the directories above it")
	}

	if at != path {
		problem += ", because of the permissions of " + at
		if info.IsDir() {
			mode = unix.X_OK
		}
	}

	user := c.Account.User
	// Choose the remedy. In the first case, the file's group is not root's and has the permission, so the user only has to join it.
	gid := info.Sys().(*syscall.Stat_t).Gid
	switch {
	case gid != 0 && uint32(info.Mode().Perm()>>3)&mode == mode:
		return failure(problem, fmt.Sprintf("usermod -aG %s %s, then restart the daemon if it runs", systemd.GroupName(gid), user))
	case mode == unix.X_OK:
		return failure(problem, fmt.Sprintf("setfacl -m u:%s:x %s (from the package acl), or use another place", user, text.ShellWord(at)))
	case info.Mode()&fs.ModeDevice != 0:
		return failure(problem, fmt.Sprintf("give the device a group with a udev rule, and add %s to that group", user))
	case at == c.Path || (mode == read && info.Mode()&0o111 != 0): // the daemon must not be able to change these
		return failure(problem, fmt.Sprintf("chgrp %s %s && chmod g+r %[2]s", c.group(), text.ShellWord(at)))
	case at == config.DefaultDataDir:
		return failure(problem, c.chownCommand(at))
	case info.IsDir(): // it may be /run or /var/backups
		return failure(problem, fmt.Sprintf("use a directory that is for Keyferry only; if this one is: chown %s %s && chmod u+rwx %[2]s", user, text.ShellWord(at)))
	case mode == read:
		return failure(problem, fmt.Sprintf("chown %s %s && chmod u+r %[2]s", user, text.ShellWord(at)))
	}

	return failure(problem, fmt.Sprintf("chown %s %s && chmod u+rw %[2]s", user, text.ShellWord(at)))
}

// lastVisible returns the last visible component of path. It follows links, since those of certbot lead into an inaccessible directory.
func lastVisible(path string) (string, fs.FileInfo) {
	for range 255 { // links can form a loop
		info, err := os.Lstat(path)
		if err != nil {
			path = filepath.Dir(path)
			continue
		}
		target, err := os.Readlink(path)
		if err != nil {
			return path, info
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(path), target)
		}
		path = target
	}

	return path, nil
}

// firstInaccessible returns the first path in a tree that the daemon cannot change, such as a file that root has left there, or "".
func firstInaccessible(root string) (closed string) {
	filepath.WalkDir(resolved(root), func(path string, d fs.DirEntry, err error) error {
		mode := uint32(change)
		switch {
		case errors.Is(err, fs.ErrNotExist): // a running daemon has removed it
			return nil
		case err == nil && d.IsDir() && d.Name() == "lost+found":
			return fs.SkipDir
		case err == nil && d.IsDir():
			mode = fillDir
		}

		if err != nil || errors.Is(access(path, mode), fs.ErrPermission) {
			closed = path
			return fs.SkipAll
		}
		return nil
	})

	return closed
}

// chownCommand returns the command that makes the daemon own a tree. It resolves links, so that root sees which tree that is.
func (c *checker) chownCommand(root string) string {
	return fmt.Sprintf("chown -R %s %s && chmod -R u+rwX %[2]s", c.Account.User, text.ShellWord(resolved(root)))
}

// resolved returns path without links, or as it is if they cannot be followed.
func resolved(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return path
}

func (c *checker) group() string { return systemd.GroupName(c.Account.GID) }
