package testenv

import (
	"os"
	"os/exec"
	"regexp"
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
