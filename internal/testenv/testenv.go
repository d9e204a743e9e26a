// Package testenv gives tests their tier, a seed for random choices, an unprivileged process and a directory on a disk.
package testenv

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// Nobody is the user and group ID that AsNobody uses.
const Nobody = 65534

const marker = "KEYFERRY_TEST_AS_NOBODY"

// AsNobody runs the test again in a process of the user Nobody with the given ambient capabilities. It reports whether
// the caller is that process. If not, the test is finished.
func AsNobody(t *testing.T, capabilities ...uintptr) bool {
	t.Helper()
	if os.Getenv(marker) != "" {
		return true
	}
	if os.Getuid() != 0 {
		t.Skip("only root can start a process as another user")
	}

	// That user cannot reach the test program by its path.
	cmd := exec.Command("/proc/self/exe", "-test.v", "-test.run", "^"+regexp.QuoteMeta(t.Name())+"$")
	cmd.Dir = "/"
	cmd.Env = append(os.Environ(), marker+"=1", "TMPDIR=/tmp")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: Nobody, Gid: Nobody}, AmbientCaps: capabilities}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("as user nobody: %v\n%s", err, out)
	}
	return false
}

// Seed returns the seed of a test and logs it. It is fixed, so that a failure is caused by the change under test. Long runs
// (KEYFERRY_SOAK, KEYFERRY_HISTORIES) get a random one. KEYFERRY_SEED overrides both.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := choose()
	if err != nil {
		t.Fatalf("KEYFERRY_SEED must be a number that an earlier run has logged: %v", err)
	}
	t.Logf("KEYFERRY_SEED=%d", seed)
	return seed
}

func choose() (uint64, error) {
	if given := os.Getenv("KEYFERRY_SEED"); given != "" {
		return strconv.ParseUint(given, 10, 64)
	}
	if os.Getenv("KEYFERRY_SOAK") != "" || os.Getenv("KEYFERRY_HISTORIES") != "" {
		return rand.Uint64(), nil
	}
	return 1, nil
}

// OnDisk is t.TempDir for a test that needs a disk. TMPDIR may be in memory.
func OnDisk(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/var/tmp", "keyferry-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
