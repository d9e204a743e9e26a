package hsmtest

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// InMemory creates a temporary directory for the test on an in-memory file system.
func InMemory(t testing.TB) string {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs("/dev/shm", &st); err != nil || st.Type != unix.TMPFS_MAGIC {
		Missing(t, "a tmpfs on /dev/shm")
	}
	dir, err := os.MkdirTemp("/dev/shm", "keyferry-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
