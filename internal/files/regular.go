package files

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// These errors continue a sentence that begins with the name of a file.
var (
	ErrEmpty      = errors.New("is empty")
	ErrNotRegular = errors.New("is not a regular file")
)

// OpenRegular opens a regular file for reading, and returns its size. It does not block on a named pipe.
func OpenRegular(path string) (*os.File, int64, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = ErrNotRegular
	}
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// ReadSmall returns the first megabyte of a regular file that is not empty.
func ReadSmall(path string) ([]byte, error) {
	f, size, err := OpenRegular(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if size == 0 {
		return nil, ErrEmpty
	}
	return io.ReadAll(io.LimitReader(f, 1<<20))
}
