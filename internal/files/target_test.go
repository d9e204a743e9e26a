package files

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.MkdirAll("www/pki", 0o700), Write("www/ca.crl", nil, 0o600), Write("one", nil, 0o600), os.Link("one", "two"))
	for link, to := range map[string]string{"current": "www/ca.crl", "chain": "current", "dangling": "www/new.crl", "pki": "www/pki",
		"www/pki/up": "../ca.crl", "loop": "loop", "lost": "gone/ca.crl", "null": os.DevNull, "log": "/dev/stdout"} {
		err = errors.Join(err, os.Symlink(to, link))
	}
	if err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]string{"new": "new", "two": "two", "chain": "www/ca.crl", "pki/up": "www/ca.crl", "dangling": "www/new.crl"} {
		if got, _, err := resolve(path); got != want || err != nil {
			t.Errorf("%s leads to %s, want %s: %v", path, got, want, err)
		}
	}

	for path, says := range map[string]string{"loop": "a loop", "lost": "symbolic link lost", "www": "is a directory", "gone/file": "create gone/file"} {
		if err := SaveBytes(Output{Path: path}, nil); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", path, err)
		}
	}
	if !IsStdout("log") || IsStdout("null") {
		t.Error("the link to standard output is not told from another")
	}

	if to, err := follow("current", uint32(os.Geteuid())+1); err == nil {
		t.Errorf("another user's link leads to our %s", to)
	}
}
