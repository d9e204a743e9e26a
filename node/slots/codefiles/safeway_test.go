package codefiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSafeWay: restart commands come from a directory in which, and on the way to which, only root and the daemon's user can
// exchange files.
func TestSafeWay(t *testing.T) {
	dir := t.TempDir()
	make := func(mode os.FileMode, parts ...string) string {
		t.Helper()
		path := filepath.Join(append([]string{dir}, parts...)...)
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil { // whatever the umask
			t.Fatal(err)
		}
		return path
	}

	link := func(target, name string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.Symlink(target, path); err != nil {
			t.Fatal(err)
		}
		return path
	}

	good := make(0o711, "good")
	open := make(0o777, "open")
	inside := make(0o755, "good", "restart.d")

	below := make(0o755, "open", "restart.d")
	sticky := make(0o777|os.ModeSticky, "sticky")
	for _, c := range []struct{ path, want string }{
		{inside, ""},
		{good, ""},
		{open, "can be changed by others"},
		{below, open + " can be changed by others"},
		{sticky, "can be changed by others"},
		{make(0o755, "sticky", "restart.d"), ""},
		{make(0o775, "good", "group"), "can be changed by others"},
		{link(inside, "absolute"), ""},
		{link("good/../good/restart.d", "relative"), ""},
		{link(below, "out"), open + " can be changed by others"},
		{link("open", "last"), open + " can be changed by others"},
		{link("circle", "circle"), "too many symbolic links"},
		{filepath.Join(dir, "nothing"), "no such file"},
	} {
		if err := SafeWay(c.path); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.path, err, c.want)
		}
	}
}
