package codefiles

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ClientsDir is the subdirectory for the clients on the nodes. No application can have this name, and Sweep leaves it alone.
const ClientsDir = "clients.d"

// RemoveClientFile removes a file that Put has written into ClientsDir. It is no error if the file is gone.
func (c *Files) RemoveClientFile(name string) error {
	path := filepath.Join(c.Dir, ClientsDir, name)
	fd, err := c.open(false)
	if err != nil {
		return err
	}
	defer unix.Close(fd)

	dir, err := openSubdir(fd, ClientsDir, false)
	if err != nil {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	defer unix.Close(dir)

	if err := unix.Unlinkat(dir, name, 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	c.remember(path, nil)
	return nil
}
