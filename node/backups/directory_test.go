package backups

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
)

// fixture is a backup that was written once for all.
func fixture(t *testing.T) ([]byte, backup.Manifest) {
	t.Helper()
	b, err := os.ReadFile("../../backup/testdata/backup.tar")
	if err != nil {
		t.Fatal(err)
	}
	f, err := backup.Read(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return b, f.Manifest
}

func names(t *testing.T, dir string) (list []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		list = append(list, e.Name())
	}
	return list
}

// TestPut: a backup counts once it was read again where it is stored, and nothing is replaced or left half written.
func TestPut(t *testing.T) {
	b, m := fixture(t)
	dir := t.TempDir()
	path := filepath.Join(dir, m.FileName())
	put := func(d Directory) error { return d.Put(bytes.NewReader(b), int64(len(b)), m) }
	for name, c := range map[string]struct {
		write func(string, func() error) error
		says  string
	}{
		"the disk is full": {func(string, func() error) error { return errors.New("no space left on device") }, "no space"},
		"the disk keeps half of it": {func(_ string, f func() error) error {
			return errors.Join(f(), os.Truncate(path, int64(len(b)/2)))
		}, "is not good there"},
		"the disk changes it": {func(_ string, f func() error) error {
			err := f()
			changed := bytes.Clone(b)
			changed[len(b)-2000] ^= 1
			return errors.Join(err, os.WriteFile(path, changed, 0o600))
		}, "is not good there"},
	} {
		if err := put(Directory{Path: dir, Write: c.write}); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
		if left := names(t, dir); len(left) > 0 {
			t.Fatalf("%s: left are %v", name, left)
		}
	}

	if err := os.WriteFile(path+partSuffix, []byte("half"), 0o600); err != nil { // by a process that was killed
		t.Fatal(err)
	}

	d := Directory{Name: "nas", Path: dir}
	if err := put(d); err != nil {
		t.Fatal(err)
	}
	if err := put(d); err == nil || !strings.Contains(err.Error(), "exists already") {
		t.Errorf("a second one of that name: %v", err)
	}
	if left := names(t, dir); len(left) != 1 {
		t.Errorf("there are %v", left)
	}
	if err := put(Directory{Path: filepath.Join(dir, "absent")}); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("a disk that is not mounted: %v", err)
	}
}

// TestTidy: nothing is removed but old backups of this node and cluster, under the names that they had.
func TestTidy(t *testing.T) {
	b, m := fixture(t)
	dir := t.TempDir()
	d := Directory{Path: dir}
	for _, name := range []string{m.FileName(), "keyferry-kept.tar", "keyferry-broken.tar", "notes.txt"} {
		content := b
		if name == "keyferry-broken.tar" {
			content = b[:700]
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if err := d.Tidy(t.Context(), m); err != nil || len(names(t, dir)) != 4 {
		t.Errorf("left are %v, %v", names(t, dir), err)
	}

	files, err := d.List(t.Context())
	if err != nil || len(files) != 3 || files[2].Err == nil {
		t.Errorf("listed are %+v, %v", files, err)
	}
}
