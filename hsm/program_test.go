package hsm

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// TestCheckWorker changes a file after it was opened. TestWorkerProgram in tools/packaging runs the real programs.
func TestCheckWorker(t *testing.T) {
	type change struct {
		do   func(path string) error
		want string
	}
	chmod := func(mode os.FileMode) func(string) error {
		return func(path string) error { return os.Chmod(path, mode) }
	}

	changes := map[string]change{
		"private":            {chmod(0o700), ""},
		"removed":            {os.Remove, ""},
		"overwritten":        {func(path string) error { return os.WriteFile(path, []byte("second"), 0) }, "another build"},
		"writable for group": {chmod(0o775), "changed by others"},
		"writable for all":   {chmod(0o757), "changed by others"},
		"not executable":     {chmod(0o644), "not executable"},
	}
	if os.Getuid() == 0 { // nobody else can give a file away
		changes["of another user"] = change{func(path string) error { return os.Chown(path, 65534, 0) }, "does not belong to root"}
	}

	for name, c := range changes {
		path := filepath.Join(t.TempDir(), "worker")
		content := []byte("worker")
		if err := os.WriteFile(path, content, 0o755); err != nil {
			t.Fatal(err)
		}

		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		digest := fmt.Sprintf("%x", sha256.Sum256(content))
		verified := new(atomic.Int64)
		if err := checkWorker(f, digest, verified); err != nil {
			t.Fatal(err)
		}

		if !await.Within(time.Minute, func() bool { // the clock of a file system is coarse
			err = errors.Join(c.do(path), checkWorker(f, digest, verified))
			return (err == nil) == (c.want == "")
		}) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
