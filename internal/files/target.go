package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// resolve follows the symbolic links of a path to write to, also to a file that does not exist yet. old is nil for such a file, and for
// a path that names a file descriptor.
func resolve(path string) (target string, old fs.FileInfo, err error) {
	const maxLinks = 40 // as in Linux
	target = path
	for range maxLinks {
		if _, named := descriptor(target, syscall.Stdout); named {
			return target, nil, nil
		}

		info, err := os.Lstat(target)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return target, nil, nil
		case err != nil:
			return "", nil, err
		case info.Mode().Type() != fs.ModeSymlink:
			return target, info, nil
		}

		link := target
		if target, err = follow(link, stat(info).Uid); err != nil {
			return "", nil, err
		}
		// The links in /proc, such as /proc/1/fd/1 in a container, lead to pipes that have no path.
		if end, err := os.Stat(link); err == nil && isStream(end) && !exists(target) {
			return link, end, nil
		}
	}

	return "", nil, fmt.Errorf("the symbolic link %s leads to a loop: name the file itself", path)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// IsStdout reports whether a path to write to leads to standard output.
func IsStdout(path string) bool {
	target, _, err := resolve(path)
	fd, named := descriptor(target, syscall.Stdout)
	return err == nil && named && fd == syscall.Stdout
}

// directoryOf is filepath.Dir without cleaning, which would apply ".." before the links in path.
func directoryOf(path string) string {
	dir, _ := filepath.Split(path)
	return dir + "."
}

// isPlanted reports whether a file is another user's in a directory such as /tmp, where anyone can create it to receive what we write.
// Linux has the same rule in fs.protected_regular.
func isPlanted(path string, file fs.FileInfo) bool {
	dir, err := os.Stat(directoryOf(path))
	if err != nil || dir.Mode()&fs.ModeSticky == 0 || dir.Mode()&0o002 == 0 {
		return false
	}
	owner := stat(file).Uid
	return owner != stat(dir).Uid && int(owner) != os.Geteuid()
}

// follow resolves one link. Another user's link must not direct our write to a place that is not theirs.
func follow(link string, owner uint32) (string, error) {
	to, err := os.Readlink(link)
	if err != nil {
		return "", err
	}

	from, _ := filepath.Split(link)
	if !filepath.IsAbs(to) {
		to = from + to // Join would apply ".." before the links in from
	}

	dir, name := filepath.Split(to)
	if dir, err = filepath.EvalSymlinks(dir + "."); err != nil {
		return "", fmt.Errorf("following the symbolic link %s: %w", link, err)
	}

	if to = filepath.Join(dir, name); to == "-" { // a file of that name
		to = "./-"
	}
	// A link of root or of this user is trusted. Any other must lead into a directory that belongs to the link's owner.
	if info, err := os.Stat(dir); owner != 0 && int(owner) != os.Geteuid() && (err != nil || stat(info).Uid != owner) {
		return "", fmt.Errorf("%s is another user's symbolic link to %s: name that file, if you mean it", link, to)
	}
	return to, nil
}

func stat(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
