package codefiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxLinks limits the symbolic links in a path, as the kernel does.
const maxLinks = 40

// SafeWay refuses a directory if users other than root and the daemon's can replace files in it or in one of its parents.
func SafeWay(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	links := 0
	at := "/"
	left := parts(dir)
	for len(left) > 0 {
		next := filepath.Join(at, left[0])
		left = left[1:]
		info, err := os.Lstat(next)
		if err != nil {
			return err
		}

		if info.Mode()&os.ModeSymlink == 0 {
			if err := safeStep(next, len(left) == 0); err != nil {
				return err
			}
			at = next
			continue
		}

		st, ok := info.Sys().(*syscall.Stat_t)
		if !ok || (st.Uid != 0 && int(st.Uid) != os.Getuid()) {
			return fmt.Errorf("the symbolic link %s does not belong to root or the user that runs Keyferry", next)
		}

		links++
		if links > maxLinks {
			return fmt.Errorf("%s contains too many symbolic links", dir)
		}

		target, err := os.Readlink(next)
		if err != nil {
			return err
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		left = append(parts(target), left...)
	}

	return nil
}

func parts(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func safeStep(path string, last bool) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|noLink, 0) // O_PATH, because some are searchable but not readable
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	defer unix.Close(fd)
	return checkPrivate(fd, path, last)
}
