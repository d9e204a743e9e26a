package main

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCopyModule(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	to := t.TempDir()
	module := filepath.Join(from, "m.so")
	if err := os.WriteFile(module, []byte("glibc"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := copyModule(module, true, to); err == nil || !strings.Contains(err.Error(), "in the image") {
		t.Errorf("without a module for musl: %v", err)
	}

	const absent = "absent/m.so: no such file or directory; name a directory that exists"
	if err := copyModule(module, false, filepath.Join(to, "absent")); err == nil || !strings.Contains(err.Error(), absent) {
		t.Errorf("without the directory: %v", err)
	}
	if err := errors.Join(os.Mkdir(filepath.Join(from, "musl"), 0o700), os.WriteFile(filepath.Join(from, "musl/m.so"), []byte("musl"), 0o600)); err != nil {
		t.Fatal(err)
	}

	var before os.FileInfo
	for _, want := range []string{"glibc", "musl"} {
		if err := copyModule(module, want == "musl", to); err != nil {
			t.Fatal(err)
		}
		got, _ := os.ReadFile(filepath.Join(to, "m.so"))
		info, err := os.Stat(filepath.Join(to, "m.so"))
		if err != nil || string(got) != want || info.Mode() != 0o644 {
			t.Fatalf("the copy for %s is %q: %v, %v", want, got, info, err)
		}
		if os.SameFile(before, info) {
			t.Error("a module that programs may have loaded was overwritten in place")
		}
		before = info
	}
}

func TestPing(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := run("", "ping", "--socket", socket); err != nil {
		t.Error(err)
	}
	listener.SetUnlinkOnClose(false) // as after a crash
	listener.Close()
	if _, err := run("", "ping", "--socket", socket); err == nil || !strings.Contains(err.Error(), "no agent") {
		t.Errorf("with a socket that is left over: %v", err)
	}
}
