package backups

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
)

// passes wants a test of a destination to pass, and returns the file that it has left.
func passes(t *testing.T, p Destination) (left string) {
	t.Helper()
	trial := testDestination(t.Context(), "nas", p, "node1")
	if !trial.Good {
		t.Errorf("the test fails: %+v", trial.Steps)
	}
	return trial.Left
}

// failsAt wants a test to fail first at this step, with all of these words.
func failsAt(t *testing.T, p Destination, step string, says ...string) {
	t.Helper()
	trial := testDestination(t.Context(), "nas", p, "node1")
	for _, s := range trial.Steps {
		if s.Passed {
			continue
		}
		t.Logf("%s: %s", s.Name, s.Error)
		for _, words := range says {
			if trial.Good || s.Name != step || !strings.Contains(s.Error, words) {
				t.Errorf("want %q at the step %s: %+v", words, step, trial)
			}
		}
		return
	}

	t.Errorf("the test passes, and should say %q", says)
}

// stores wants a destination to take a backup once, and to list and return it as its only one.
func stores(t *testing.T, p Destination, b []byte, m backup.Manifest) {
	t.Helper()
	if err := p.Put(t.Context(), bytes.NewReader(b), int64(len(b)), m); err != nil {
		t.Fatal(err)
	}
	if err := p.Put(t.Context(), strings.NewReader("another"), 7, m); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a second file of that name: %v", err)
	}
	if files, err := p.List(t.Context()); err != nil || len(files) != 1 || files[0].Name != m.FileName() || files[0].Size != int64(len(b)) {
		t.Errorf("listed are %+v, %v", files, err)
	}

	in, err := p.Open(t.Context(), m.FileName())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()

	if got, err := io.ReadAll(in); err != nil || !bytes.Equal(got, b) {
		t.Errorf("%d of %d bytes come back, %v", len(got), len(b), err)
	}
	if _, err := p.Open(t.Context(), "keyferry-absent.tar"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file that is not there: %v", err)
	}
}

func TestTrialOfDirectory(t *testing.T) {
	dir := t.TempDir()
	if left := passes(t, newPlace(t, DestinationConfig{Directory: dir})); left != "" || len(names(t, dir)) > 0 {
		t.Errorf("left are %q and %v", left, names(t, dir))
	}

	failsAt(t, newPlace(t, DestinationConfig{Directory: filepath.Join(dir, "absent")}), "connect", "mount the disk")
	faulty := func(write func(string, func() error) error) Destination {
		p, err := DestinationConfig{Directory: dir}.destination(write)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}

	failsAt(t, faulty(func(string, func() error) error { return fs.ErrPermission }), "write", "let the user of the daemon")
	failsAt(t, faulty(func(_ string, write func() error) error {
		return errors.Join(write(), os.WriteFile(filepath.Join(dir, names(t, dir)[0]), []byte("other"), 0o600))
	}), "read back", "it was changed")

	ctx, cancel := context.WithCancel(t.Context())
	hung := make(chan struct{})
	defer close(hung)
	trial := testDestination(ctx, "nas", faulty(func(string, func() error) error { cancel(); <-hung; return fs.ErrClosed }), "node1")
	if trial.Good || !strings.Contains(trial.Steps[1].Error, "does not answer") {
		t.Errorf("a disk that hangs: %+v", trial)
	}
}

// TestLeftOver: a node removes only its own unfinished uploads from a shared destination.
func TestLeftOver(t *testing.T) {
	m := backup.Manifest{Cluster: backup.Cluster{Name: "pki"}, Node: "ca", Created: time.Now()}
	other := m
	other.Node = "ca-2"
	for name, want := range map[string]bool{
		m.FileName() + partSuffix:               true,
		m.FileName() + ".abcd2345" + partSuffix: true,
		m.FileName():                            false,
		other.FileName() + partSuffix:           false,
	} {
		if leftOver(name, m) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
