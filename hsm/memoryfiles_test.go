package hsm_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestFilesInMemory: a module reads its configuration from a file that is on no disk, also after it was restarted.
func TestFilesInMemory(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, filepath.Join(t.TempDir(), "hsm"))
	path := cfg.Env["SOFTHSM2_CONF"]
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}

	cfg.Env = nil
	cfg.Files = map[string][]byte{"SOFTHSM2_CONF": text}
	m := hsmtest.Start(t, cfg)
	made, err := m.InitToken(t.Context(), "one", []byte("officer-0123"), []byte("code-0123"))
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := m.Token(made.Serial).Login(t.Context(), []byte("code-0123"), false); err != nil {
		t.Error(err)
	}
}

// TestSecretSettings: a module reads from its environment what /proc does not show of it.
func TestSecretSettings(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, filepath.Join(t.TempDir(), "hsm"))
	path := cfg.Env["SOFTHSM2_CONF"]
	cfg.Env = nil
	cfg.Secrets = map[string]string{"SOFTHSM2_CONF": path}
	m := hsmtest.Start(t, cfg)
	if _, err := m.InitToken(t.Context(), "one", []byte("officer-0123"), []byte("code-0123")); err != nil {
		t.Fatal(err)
	}

	shown, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", m.PID()))
	if err != nil && !errors.Is(err, os.ErrPermission) { // root may read it
		t.Fatal(err)
	}
	if strings.Contains(string(shown), path) {
		t.Error("the setting is in /proc")
	}
}
