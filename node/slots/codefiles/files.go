// Package codefiles manages the files from which applications read codes. They are written atomically, never to a disk, and
// in a directory where no other user can replace them.
package codefiles

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/pki/p11uri"

	"github.com/keyferry/keyferry/cluster/model"
	"golang.org/x/sys/unix"
)

// Files is a directory with one subdirectory for each application, and in it one code file for each slot. It is on a file
// system in memory, so that no code reaches a disk. Every step uses file descriptors and follows no symbolic link, so that
// no other user can redirect a write.
type Files struct {
	Dir   string // "" where the node has none
	node  string // whose it is
	write func(place string, write func() error) error

	// The files that this process wrote stay open, by path: it may be unable to open one that it has given away.
	mu      sync.Mutex
	written map[string]*os.File
}

// New returns the directory of a node. Each write goes through write, with the name of its place in docs/writes.md.
func New(dir, node string, write func(place string, write func() error) error) *Files {
	return &Files{Dir: dir, node: node, write: write, written: map[string]*os.File{}}
}

// ownerMark is a file that names the node that owns the directory. Sweep removes unknown files, so ownership must be certain.
const ownerMark = ".keyferry"

// ErrNoDir is the error of a node without such a directory.
var ErrNoDir = errors.New("the configuration of this node has no directory for authentication codes (codes_dir)")

const noLink = unix.O_NOFOLLOW | unix.O_CLOEXEC

// Path returns the path at which an application finds the code of a slot.
func (c *Files) Path(app, slot string) string { return filepath.Join(c.Dir, app, fileName(slot)) }

// URI returns the RFC 7512 URI of a slot's token, with that file as pin-source.
func (c *Files) URI(app, slot, token string) string {
	return p11uri.URI{Token: token}.String() + "?pin-source=file:" + strings.ReplaceAll(p11uri.Escape(c.Path(app, slot)), "%2F", "/")
}

func isAlphanumeric(c byte) bool {
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
}

// fileName escapes a slot's label. The result has no character that is special in a path, a shell or a URI, so
// programs that decode pin-source once, twice or not at all find the same file.
func fileName(label string) string {
	var b strings.Builder
	for i := range len(label) {
		if c := label[i]; isAlphanumeric(c) || c == '-' || (c == '.' && i > 0) {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "_%02x", c)
		}
	}
	return b.String()
}

// open opens the directory, and checks that it is in memory and belongs to this node. If it is missing, open creates it or
// returns fs.ErrNotExist.
func (c *Files) open(create bool) (int, error) {
	if c.Dir == "" {
		return -1, ErrNoDir
	}
	fd, err := walk(c.Dir, create)
	if err != nil {
		return -1, err
	}
	if err := c.claim(fd); err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// walk opens a directory step by step from the root.
func walk(path string, create bool) (int, error) {
	fd, err := unix.Open("/", unix.O_DIRECTORY|noLink, 0)
	if err != nil {
		return -1, err
	}

	at := "/"
	for _, part := range strings.Split(strings.Trim(filepath.Clean(path), "/"), "/") {
		at = filepath.Join(at, part)
		next, err := openSubdir(fd, part, create)
		unix.Close(fd)
		switch {
		case errors.Is(err, unix.ELOOP), errors.Is(err, unix.ENOTDIR):
			return -1, fmt.Errorf("%s is not a directory, or is a symbolic link: set codes_dir to a path without links", at)
		case err != nil:
			return -1, fmt.Errorf("%s: %w", at, err)
		}

		fd = next
		if err := checkPrivate(fd, at, at == filepath.Clean(path)); err != nil {
			unix.Close(fd)
			return -1, err
		}
	}

	return fd, nil
}

// openSubdir opens a subdirectory of fd, and optionally creates it.
func openSubdir(fd int, name string, create bool) (int, error) {
	next, err := unix.Openat(fd, name, unix.O_DIRECTORY|noLink, 0)
	if !create || !errors.Is(err, unix.ENOENT) {
		return next, err
	}
	if err := unix.Mkdirat(fd, name, 0o711); err != nil && !errors.Is(err, unix.EEXIST) {
		return -1, err
	}
	if next, err = unix.Openat(fd, name, unix.O_DIRECTORY|noLink, 0); err != nil {
		return -1, err
	}
	return next, unix.Fchmod(next, 0o711) // whatever the umask: applications must get through, and see nothing else
}

// checkPrivate refuses a directory in which other users can replace files. A sticky directory like /tmp is accepted as a parent.
func checkPrivate(fd int, path string, last bool) error {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if st.Uid != 0 && int(st.Uid) != os.Getuid() {
		return fmt.Errorf("%s does not belong to root or the user that runs Keyferry", path)
	}
	if st.Mode&0o022 != 0 && (last || st.Mode&unix.S_ISVTX == 0) {
		return fmt.Errorf("%s can be changed by others than its owner; run chmod go-w on it", path)
	}
	return nil
}

// Check returns why the directory cannot hold codes, without creating it. If it is missing, Check examines its parents.
func (c *Files) Check() error {
	fd, err := walk(c.Dir, false)
	if err == nil {
		defer unix.Close(fd)
		_, err = c.inspect(fd)
		return err
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for above := filepath.Dir(c.Dir); ; above = filepath.Dir(above) { // walk has accepted all that exists
		if fd, err = unix.Open(above, unix.O_PATH|noLink, 0); err == nil {
			defer unix.Close(fd)
			return c.inMemory(fd)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", above, err)
		}
	}
}

// inMemory refuses a directory that is not on a tmpfs or ramfs.
func (c *Files) inMemory(fd int) error {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return fmt.Errorf("%s: %w", c.Dir, err)
	}
	if t := uint32(st.Type); t != unix.TMPFS_MAGIC && t != unix.RAMFS_MAGIC {
		return fmt.Errorf("%s is on a disk, where deleted authentication codes could be recovered: "+
			"set codes_dir to a directory on a tmpfs or ramfs, such as one below /run", c.Dir)
	}
	return nil
}

// inspect refuses a directory that is not in memory or is another's, and reports whether it has this node's mark.
func (c *Files) inspect(fd int) (marked bool, err error) {
	if err := c.inMemory(fd); err != nil {
		return false, err
	}

	mark, err := readAt(fd, ownerMark, 256)
	if err == nil {
		if string(mark) != c.node {
			return false, fmt.Errorf("%s is used by another node on this machine: give each node its own codes_dir", c.Dir)
		}
		return true, nil
	}

	names, err := list(fd)
	if err != nil {
		return false, err
	}

	names = slices.DeleteFunc(names, func(name string) bool { return name == tempName }) // left by an interrupted run
	if len(names) > 0 {
		return false, fmt.Errorf("%s contains files that Keyferry did not create: set codes_dir to a directory for Keyferry only", c.Dir)
	}
	return false, nil
}

// claim makes sure that the directory is in memory, and this node's.
func (c *Files) claim(fd int) error {
	if marked, err := c.inspect(fd); marked || err != nil {
		return err
	}
	f, err := c.putAt(fd, ownerMark, []byte(c.node), access{os.Getuid(), os.Getgid(), 0o600})
	if err != nil {
		return err
	}
	return f.Close()
}

// Put writes the code of a slot for an application, unless the file is up to date.
// It calls write around the actual write, so that the caller can audit it.
func (c *Files) Put(app, slot string, code []byte, d model.Delivery, write func(func() error) error) error {
	uid, gid, err := owner(d)
	if err != nil {
		return err
	}

	mode, err := strconv.ParseUint(d.Mode, 8, 32)
	if err != nil || mode&^0o440 != 0 {
		return fmt.Errorf("the mode %q would let others read the authentication code", d.Mode)
	}

	fd, err := c.open(true)
	if err != nil {
		return err
	}
	defer unix.Close(fd)

	dir, err := openSubdir(fd, app, true)
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(c.Dir, app), err)
	}
	defer unix.Close(dir)

	if err := checkPrivate(dir, filepath.Join(c.Dir, app), true); err != nil {
		return err
	}

	path := c.Path(app, slot)
	readers := access{uid, gid, fs.FileMode(mode)}
	if c.upToDate(dir, path, code, readers) {
		return nil
	}

	// Each write is audited, and a failed one is repeated every few seconds. So try with an empty file first.
	f, err := createAt(dir, tempName, nil, readers)
	unix.Unlinkat(dir, tempName, 0)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	f.Close()
	return write(func() error {
		f, err := c.putAt(dir, fileName(slot), code, readers)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		c.remember(path, f)
		return nil
	})
}

// remember closes the file that was at path, and keeps f, if any, in its place.
func (c *Files) remember(path string, f *os.File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.written[path]; old != nil {
		old.Close()
		delete(c.written, path)
	}
	if f != nil {
		c.written[path] = f
	}
}

// There reports whether the application's code file for a slot exists.
func (c *Files) There(app, slot string) bool {
	info, err := os.Lstat(c.Path(app, slot))
	return err == nil && info.Mode().IsRegular()
}

// Sweep removes every file but those that keep names, and returns the paths of what it removed.
func (c *Files) Sweep(keep func(app, file string) bool) (removed []string, err error) {
	if c.Dir == "" {
		return nil, nil
	}

	fd, err := c.open(false)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)

	apps, err := list(fd)
	for _, app := range apps {
		if app == ownerMark || app == ClientsDir {
			continue
		}

		dir, derr := openSubdir(fd, app, false)
		if derr != nil {
			err = errors.Join(err, unix.Unlinkat(fd, app, 0)) // not a directory, so no application uses it
			continue
		}

		files, lerr := list(dir)
		left := 0
		for _, file := range files {
			if keep(app, file) {
				left++
			} else if rerr := unix.Unlinkat(dir, file, 0); rerr != nil {
				err = errors.Join(err, rerr)
			} else {
				path := filepath.Join(c.Dir, app, file)
				c.remember(path, nil)
				removed = append(removed, path)
			}
		}

		unix.Close(dir)
		if err = errors.Join(err, lerr); left == 0 && err == nil {
			err = unix.Unlinkat(fd, app, unix.AT_REMOVEDIR)
		}
	}

	return removed, err
}

// tempName is the temporary name of a file that is being written.
const tempName = ".new"

// putAt writes a file atomically, and returns it open. It stays private until it has its owner and mode.
func (c *Files) putAt(dir int, name string, content []byte, readers access) (f *os.File, err error) {
	err = c.write("pin-source written", func() (err error) {
		f, err = createAt(dir, tempName, content, readers)
		return err
	})
	if err == nil {
		err = c.write("pin-source placed", func() error { return unix.Renameat(dir, tempName, dir, name) })
	}
	if err != nil {
		f.Close() // may be nil
		unix.Unlinkat(dir, tempName, 0)
		return nil, err
	}
	return f, nil
}

func createAt(dir int, name string, content []byte, readers access) (*os.File, error) {
	unix.Unlinkat(dir, name, 0) // left by an interrupted run
	fd, err := unix.Openat(dir, name, unix.O_CREAT|unix.O_EXCL|unix.O_RDWR|noLink, 0o600)
	if err != nil {
		return nil, err
	}

	f := os.NewFile(uintptr(fd), name)
	if _, err = f.Write(content); err == nil {
		err = readers.grant(f)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// upToDate reports whether the file at path, which is in dir, has exactly this content and these readers.
func (c *Files) upToDate(dir int, path string, content []byte, readers access) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var f *os.File
	switch fd, err := unix.Openat(dir, filepath.Base(path), unix.O_RDONLY|unix.O_NONBLOCK|noLink, 0); {
	case err == nil:
		f = os.NewFile(uintptr(fd), path)
		defer f.Close()
	case errors.Is(err, unix.EACCES) && c.written[path] != nil:
		f = c.written[path] // if another file has replaced it, it has no name any more, which granted notices
	default:
		return false
	}

	if !readers.granted(f) {
		return false
	}

	b := make([]byte, len(content)+1)
	defer clear(b)
	n, _ := f.ReadAt(b, 0) // ends with io.EOF
	return subtle.ConstantTimeCompare(b[:n], content) == 1
}

// readAt reads a file of at most limit bytes.
func readAt(dir int, name string, limit int) ([]byte, error) {
	fd, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_NONBLOCK|noLink, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	b := make([]byte, limit)
	n, err := unix.Read(fd, b)
	return b[:max(n, 0)], err
}

// list returns the names in a directory.
func list(fd int) ([]string, error) {
	again, err := unix.Openat(fd, ".", unix.O_DIRECTORY|noLink, 0) // with its own offset
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(again), ".")
	defer f.Close()
	return f.Readdirnames(-1)
}

// owner finds the user and group that a file is to belong to, on this node.
// A name that is not known is taken as a numeric ID.
func owner(d model.Delivery) (uid, gid int, err error) {
	uid = os.Getuid()
	gid = os.Getgid()
	if d.Owner != "" {
		u, err := user.Lookup(d.Owner)
		if uid, _ = strconv.Atoi(d.Owner); err != nil && uid == 0 && d.Owner != "0" {
			return 0, 0, fmt.Errorf("there is no user %q on this node", d.Owner)
		}
		if err == nil {
			uid, _ = strconv.Atoi(u.Uid)
			gid, _ = strconv.Atoi(u.Gid)
		}
	}

	if d.Group == "" {
		return uid, gid, nil
	}

	g, err := user.LookupGroup(d.Group)
	if gid, _ = strconv.Atoi(d.Group); err != nil && gid == 0 && d.Group != "0" {
		return 0, 0, fmt.Errorf("there is no group %q on this node", d.Group)
	}
	if err == nil {
		gid, _ = strconv.Atoi(g.Gid)
	}
	return uid, gid, nil
}
