package files

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file reads the files that users name. Each may be a pipe, and "-" is standard input.

// maxSpooled bounds the temporary copy of a pipe, which may never end.
const maxSpooled = 8 << 30

// Open opens a file that is read once, from its start to its end.
func Open(path string) (*os.File, error) {
	f, err := openDescriptor(path, syscall.Stdin)
	if f == nil && err == nil {
		f, err = os.Open(path)
	}
	if err != nil {
		return nil, err
	}

	if info, err := f.Stat(); err == nil && info.IsDir() {
		f.Close()
		return nil, &fs.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	return f, nil
}

// Read returns the content of a file of at most limit bytes. It makes no copy on a disk, so it suits secrets. what names the expected
// content in the error for a larger file, such as "a certificate".
func Read(path string, limit int, what string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(b) > limit {
		err = fmt.Errorf("%s is too large for %s: the limit is %d KiB", path, what, limit>>10)
	}
	if err != nil {
		clear(b)
		return nil, err
	}
	return b, nil
}

// OpenSeekable opens a file that is read in any order, and returns its size. A pipe is first copied to a temporary file without a name.
func OpenSeekable(path string) (*os.File, int64, error) {
	f, err := Open(path)
	if err != nil {
		return nil, 0, err
	}

	info, err := f.Stat()
	position, _ := f.Seek(0, io.SeekCurrent) // an inherited file may have been read in part
	if err == nil && info.Mode().IsRegular() && position == 0 {
		return f, info.Size(), nil
	}

	defer f.Close()
	return spool(f)
}

func spool(from *os.File) (*os.File, int64, error) {
	to, err := os.CreateTemp("", "keyferry-")
	if err == nil {
		os.Remove(to.Name())
	} else if to, err = inMemory(from.Name()); err != nil { // containers often have no writable directory
		return nil, 0, err
	}

	size, err := io.Copy(to, io.LimitReader(from, maxSpooled+1))
	if err == nil && size > maxSpooled {
		err = fmt.Errorf("it has more than %d GiB", maxSpooled>>30)
	}
	if err == nil {
		_, err = to.Seek(0, io.SeekStart)
	}
	if err != nil {
		to.Close()
		return nil, 0, fmt.Errorf("copying %s to a temporary file in %s: %w", from.Name(), os.TempDir(), err)
	}
	return to, size, nil
}

// inMemory returns an empty file that is on no disk. Its errors have the given name.
func inMemory(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate("keyferry", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("creating a buffer for %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// Stat is os.Stat for a path that Open takes.
func Stat(path string) (fs.FileInfo, error) {
	f, err := openDescriptor(path, syscall.Stdin)
	if err != nil {
		return nil, err
	}
	if f == nil {
		return os.Stat(path)
	}

	defer f.Close()
	return f.Stat()
}

// IsStdin reports whether a path to read from names standard input.
func IsStdin(path string) bool {
	fd, named := descriptor(path, syscall.Stdin)
	return named && fd == syscall.Stdin
}

// IsStream reports whether a path names an open file of this process, a pipe or a character device. Those can be read only once.
func IsStream(path string) bool {
	if _, named := descriptor(path, syscall.Stdin); named {
		return true
	}
	info, err := os.Stat(path)
	return err == nil && isStream(info)
}

func isStream(info fs.FileInfo) bool { return info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0 }

var descriptorPath = regexp.MustCompile(`^/(?:dev|proc/self)/fd/([0-9]+)$`)

// descriptor returns the file descriptor that a path names. dash is the one that "-" stands for.
func descriptor(path string, dash int) (fd int, named bool) {
	switch path {
	case "-":
		return dash, true
	case "/dev/stdin":
		return syscall.Stdin, true
	case "/dev/stdout":
		return syscall.Stdout, true
	case "/dev/stderr":
		return syscall.Stderr, true
	}

	number := descriptorPath.FindStringSubmatch(path)
	if number == nil {
		return 0, false
	}
	fd, err := strconv.Atoi(number[1])
	return fd, err == nil
}

// openDescriptor duplicates the file descriptor that a path names, or returns nil if it names none. Opening that path would lose the
// position in a file, and fails for a socket and, after sudo, for another user's pipe.
func openDescriptor(path string, dash int) (*os.File, error) {
	fd, named := descriptor(path, dash)
	if !named {
		return nil, nil
	}

	// The descriptors with which the Go runtime waits for events have no file type.
	var stat unix.Stat_t
	if unix.Fstat(fd, &stat) != nil || stat.Mode&unix.S_IFMT == 0 {
		return nil, fmt.Errorf("%s is not open in this process, for example because sudo has closed it: use a pipe, and - as the name", path)
	}

	duplicate, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(duplicate), path), nil
}
