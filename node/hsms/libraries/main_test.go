package libraries

import (
	"syscall"
	"testing"
)

// Users of Debian 13 have the umask 002, with which temporary directories are writable for the group.
func TestMain(m *testing.M) {
	syscall.Umask(0o022)
	m.Run()
}
