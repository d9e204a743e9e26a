package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// An Output is a file that a user has named for writing.
type Output struct {
	Path      string      // "-" is standard output
	Mode      fs.FileMode // of a new file; the umask does not apply
	Owner     *Owner      // of a new file, if that is not this user
	MustBeNew bool        // an existing regular file is an error that matches fs.ErrExist
	Precious  bool        // losing the old content is worse than losing its owner or attributes, as for a backup

	Stdout io.Writer         // if set, replaces this process's standard output
	Warn   func(text string) // if set, learns what the file has lost
}

// An Owner has the arguments of chown: -1 leaves an ID as it is.
type Owner struct{ UID, GID int }

// Save writes a file that a user has named. fill gets an empty temporary file, which it can also read. The output gets the content only
// if fill succeeds, and most reasons why it cannot be written are found before fill is called.
//
// Symbolic links are followed. An existing file keeps its owner, group, mode, access control list and extended attributes. It is replaced
// atomically where that is possible, and otherwise overwritten: if it is mounted, or if this user may not create its like.
// Other hard links keep the old content, because they are often earlier generations.
func Save(o Output, fill func(*os.File) error) error {
	target, old, err := resolve(o.Path)
	if err != nil {
		return err
	}

	if fd, named := descriptor(target, syscall.Stdout); named && fd == syscall.Stdout && o.Stdout != nil {
		return send(o.Stdout, o.Path, fill)
	} else if named || (old != nil && isStream(old)) {
		return saveToStream(target, old, fill)
	}

	switch {
	case old == nil:
	case old.IsDir():
		return fmt.Errorf("%s is a directory: name a file in it", o.Path)
	case !old.Mode().IsRegular():
		return fmt.Errorf("%s is a disk or a socket: name a file or a pipe", o.Path)
	case o.MustBeNew:
		return &fs.PathError{Op: "create", Path: o.Path, Err: syscall.EEXIST}
	case isPlanted(target, old):
		o.warn("%s is another user's file in a shared directory, so it does not keep its owner and permissions.", target)
		old = nil
	}

	return o.saveRegular(target, old, fill)
}

// SaveBytes is Save for content that is in memory.
func SaveBytes(o Output, content []byte) error {
	return Save(o, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
}

func (o Output) warn(format, path string) {
	if o.Warn != nil {
		o.Warn(fmt.Sprintf(format, path))
	}
}

func saveToStream(path string, info fs.FileInfo, fill func(*os.File) error) error {
	if info != nil && isPlanted(path, info) {
		return fmt.Errorf("%s is another user's pipe in a shared directory: name another file", path)
	}

	to, err := openDescriptor(path, syscall.Stdout)
	if to == nil && err == nil {
		to, err = os.OpenFile(path, os.O_WRONLY|syscall.O_NOCTTY, 0)
	}
	if err != nil {
		return err
	}
	return cmp.Or(send(to, path, fill), to.Close())
}

// send passes content on once it is complete. Until then it is in memory, because it may be a secret.
func send(to io.Writer, name string, fill func(*os.File) error) error {
	content, err := inMemory(name)
	if err != nil {
		return err
	}
	defer content.Close()

	if err := fill(content); err != nil {
		return err
	}
	if _, err := content.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = io.Copy(to, content)
	return err
}

// saveRegular creates target if old is nil, and otherwise replaces it.
func (o Output) saveRegular(target string, old fs.FileInfo, fill func(*os.File) error) error {
	next, err := os.CreateTemp(directoryOf(target), TempPattern)
	if err != nil && old != nil && unix.Access(target, unix.W_OK) == nil {
		return saveInPlace(target, fill)
	}
	if err != nil {
		return &fs.PathError{Op: "create", Path: target, Err: errors.Unwrap(err)}
	}
	defer os.Remove(next.Name())
	defer next.Close()

	err = fill(next)
	if err == nil && old == nil {
		err = o.create(target, next)
	} else if err == nil {
		err = o.replace(target, old, next)
	}

	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Path == next.Name() { // users do not know the temporary name
		e.Path = target
	}
	return err
}

// create gives next the attributes of a new file, and the name target.
func (o Output) create(target string, next *os.File) error {
	if o.Owner != nil {
		if err := next.Chown(o.Owner.UID, o.Owner.GID); err != nil {
			return err
		}
	}
	// FAT and some network file systems have one mode for all files, and refuse to change it.
	if err := next.Chmod(o.Mode); err != nil && !errors.Is(err, syscall.EPERM) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return rename(next, target, o.MustBeNew)
}

// replace gives the content of next to the existing file target.
func (o Output) replace(target string, old fs.FileInfo, next *os.File) error {
	if stat(old).Nlink > 1 {
		o.warn("%s has other hard links, which keep the old content.", target)
	}

	// A file that is mounted, as into a container, is busy.
	if copyAttributes(target, old, next) == nil {
		if err := rename(next, target, false); !errors.Is(err, syscall.EBUSY) {
			return err
		}
	} else if o.Precious && o.create(target, next) == nil {
		o.warn("%s was replaced by a new file, because you may not give that its owner and permissions.", target)
		return nil
	}

	err := overwrite(target, next)
	if !errors.Is(err, fs.ErrPermission) || o.create(target, next) != nil {
		return err
	}
	o.warn("%s could not be written, so a new file has taken its name, without its owner and permissions.", target)
	return nil
}

// rename gives a complete file its name, durably.
func rename(f *os.File, target string, mustBeNew bool) error {
	if err := f.Sync(); err != nil {
		return err
	}

	var err error
	if mustBeNew {
		err = unix.Renameat2(unix.AT_FDCWD, f.Name(), unix.AT_FDCWD, target, unix.RENAME_NOREPLACE)
	}
	if !mustBeNew || errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) { // NFS lacks that flag
		err = unix.Rename(f.Name(), target)
	}
	if err != nil {
		return &fs.PathError{Op: "replace", Path: target, Err: err}
	}

	// A directory may be closed for reading, and not all file systems can sync one.
	err = SyncDir(directoryOf(target))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// saveInPlace is for a file beside which no other can be created.
func saveInPlace(target string, fill func(*os.File) error) error {
	content, err := inMemory(target)
	if err != nil {
		return err
	}
	defer content.Close()

	if err := fill(content); err != nil {
		return err
	}
	return overwrite(target, content)
}

// overwrite copies content into an existing file. It reserves the space first, so that a full disk leaves the old content.
func overwrite(target string, content *os.File) error {
	size, err := content.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}

	to, err := os.OpenFile(target, os.O_WRONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer to.Close()

	// Other errors only mean that the file system reserves nothing.
	if err := unix.Fallocate(int(to.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size); errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return &fs.PathError{Op: "write", Path: target, Err: err}
	}

	_, err = io.Copy(to, io.NewSectionReader(content, 0, size))
	if err := cmp.Or(err, to.Truncate(size), to.Sync()); err != nil {
		return fmt.Errorf("%w; the file may now be incomplete", err)
	}
	return nil
}
