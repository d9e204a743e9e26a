package hsm_test

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/sys/unix"
)

// The capability covers the daemon but not its workers, so it must not pass for protection.
func TestLockMemoryByCapability(t *testing.T) {
	if !testenv.AsNobody(t, unix.CAP_IPC_LOCK) {
		return
	}
	if err := unix.Setrlimit(unix.RLIMIT_MEMLOCK, &unix.Rlimit{}); err != nil {
		t.Fatal(err)
	}
	if err := hsm.LockMemory(); err == nil || !strings.Contains(err.Error(), "workers") {
		t.Errorf("error %v, want one about the workers", err)
	}
}
