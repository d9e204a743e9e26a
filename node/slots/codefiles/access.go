package codefiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"github.com/keyferry/keyferry/internal/acl"
)

// An access says who may read a file.
type access struct {
	uid, gid int
	mode     fs.FileMode
}

// grant gives the file its owner, group and mode. A daemon that may not give files away keeps it, and admits the same
// readers by an access control list. That spares it CAP_CHOWN, with which it could take over any file of the system.
func (a access) grant(f *os.File) error {
	if err := acl.Remove(f); err != nil { // one that it inherited from its directory
		return err
	}

	// The group comes before the mode, which would admit the daemon's group. The owner comes last, because only the
	// owner can change the mode.
	err := f.Chown(-1, a.gid)
	if err == nil {
		err = f.Chmod(a.mode)
	}
	if err == nil {
		err = f.Chown(a.uid, -1)
	}
	if errors.Is(err, syscall.EPERM) {
		err = acl.Set(f, a.list())
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("user %d, who runs Keyferry, cannot give a file to user %d and group %d, "+
			"and this file system has no access control lists: set codes_dir to a directory on a tmpfs", os.Getuid(), a.uid, a.gid)
	}
	return err
}

func (a access) list() acl.List {
	var users, groups []int
	if a.mode&0o400 != 0 {
		users = []int{a.uid}
	}
	if a.mode&0o040 != 0 {
		groups = []int{a.gid}
	}
	return acl.Readers(users, groups)
}

// granted reports whether f is a regular file with one name, as grant leaves it.
func (a access) granted(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	st := info.Sys().(*syscall.Stat_t)
	list, err := acl.Get(f)
	switch {
	case err != nil, !info.Mode().IsRegular(), st.Nlink != 1:
		return false
	case list != nil:
		return int(st.Uid) == os.Getuid() && slices.Equal(list, a.list())
	}
	return a == access{int(st.Uid), int(st.Gid), info.Mode()}
}
