package backups

import (
	"os"

	"golang.org/x/sys/unix"
)

// openUncached opens a file so that reading it reaches the disk, or the server of a network file system. Otherwise the kernel would
// answer from the pages that it kept when the file was written, whatever has become of the stored copy.
func openUncached(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	// This drops only pages that were written out, as those of a backup are. A file system that refuses the advice still has to work.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	return f, nil
}
