// Package files reads and writes files. Open, Read, OpenSeekable and Save are for those that users name on a command line, which may be
// pipes, links or mounted files. The other functions are for a program's own files, and for those in its settings.
package files

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
)

// TempPattern matches the files that Replace has not finished. A crash can leave one behind.
const TempPattern = ".new-*"

// Replace calls fill with a new file of mode 0600, syncs that file, and renames it to path. After an error, path is unchanged.
// The new name survives a power cut only after SyncDir.
func Replace(path string, fill func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), TempPattern)
	if err != nil {
		if e, ok := errors.AsType[*os.PathError](err); ok { // users do not know the temporary name
			e.Op = "create"
			e.Path = path
		}
		return err
	}
	defer os.Remove(f.Name())

	if err = fill(f); err == nil {
		err = f.Sync()
	}

	if err := cmp.Or(err, f.Close()); err != nil {
		if e, ok := errors.AsType[*os.PathError](err); ok && e.Path == f.Name() {
			e.Path = path
		}
		return err
	}

	if err := os.Rename(f.Name(), path); err != nil {
		return &os.PathError{Op: "replace", Path: path, Err: errors.Unwrap(err)}
	}
	return nil
}

// Write replaces a file atomically and durably. The umask does not apply to mode.
func Write(path string, data []byte, mode os.FileMode) error {
	if err := Replace(path, func(f *os.File) error {
		_, err := f.Write(data)
		return cmp.Or(err, f.Chmod(mode))
	}); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the renames and removals in dir durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
