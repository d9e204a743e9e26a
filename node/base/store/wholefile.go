package store

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/files"
)

// TempPattern names files that are being written.
const TempPattern = files.TempPattern

// WriteFile writes a file whole and durably, or not at all.
func WriteFile(path string, b []byte) error { return files.Write(path, b, 0o600) }

// WipeFile overwrites a file with node keys, and removes it. File systems and disks may still keep older copies of its blocks.
func WipeFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	info, err := f.Stat()
	if err == nil {
		_, err = io.CopyN(f, rand.Reader, info.Size())
	}
	if err == nil {
		err = f.Sync()
	}

	cerr := f.Close()
	if err == nil {
		err = cerr
	}
	if err == nil {
		err = os.Remove(path)
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes a rename in dir durable.
func SyncDir(dir string) error { return files.SyncDir(dir) }
