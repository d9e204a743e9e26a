package backups

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
)

// Open opens a backup that List has found.
func (d Directory) Open(name string) (io.ReadCloser, error) {
	if err := checkFileName(name); err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	f, err := openUncached(filepath.Join(d.Path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, absent(name)
	} else if err != nil {
		return nil, diskCause(d.Path, err)
	}
	return f, nil
}

// named reports whether a file may be a backup, by its name.
func named(name string) bool {
	return strings.HasPrefix(name, filePrefix) && strings.HasSuffix(name, ending)
}

// checkFileName refuses a name that List cannot have returned.
func checkFileName(name string) error {
	if !named(name) || strings.ContainsAny(name, "/\\\x00") {
		return fmt.Errorf("%.100q is no name of a backup: \"keyferry backup list\" shows the stored ones", name)
	}
	return nil
}
