package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Target returns the file to replace when a user names path for output. It follows symbolic links, also to a file that does not exist
// yet. hardLinked reports whether the file has other names, which keep the old content.
func Target(path string) (target string, hardLinked bool, err error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", false, fmt.Errorf("%s is a directory, a device or a pipe: name a regular file", path)
	}

	const maxLinks = 40 // as in Linux
	target = path
	for range maxLinks {
		info, err := os.Lstat(target)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return target, false, nil
		case err != nil:
			return "", false, err
		case info.Mode().IsRegular():
			return target, stat(info).Nlink > 1, nil
		}
		if target, err = follow(target, stat(info).Uid); err != nil {
			return "", false, err
		}
	}

	return "", false, fmt.Errorf("the symbolic link %s leads to a loop: name the file itself", path)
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

	to = filepath.Join(dir, name)
	// A link of root or of this user is trusted. Any other must lead into a directory that belongs to the link's owner.
	if info, err := os.Stat(dir); owner != 0 && int(owner) != os.Geteuid() && (err != nil || stat(info).Uid != owner) {
		return "", fmt.Errorf("%s is another user's symbolic link to %s: name that file, if you mean it", link, to)
	}
	return to, nil
}

func stat(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
