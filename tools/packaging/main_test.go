package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// shared is a directory for what several tests use.
var shared string

func TestMain(m *testing.M) {
	var err error
	if shared, err = os.MkdirTemp("", "keyferry-package-"); err == nil {
		err = os.Chdir("../..")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(shared)
	m.Run()
}

// A built is a package of this checkout.
type built struct {
	deb  string
	root tree // its files, with those of the control archive in DEBIAN
}

var buildOnce = sync.OnceValues(func() (map[string]built, error) {
	dist := filepath.Join(shared, "dist")
	if out, err := exec.Command("make", "deb", "DIST="+dist).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("make deb: %w\n%s", err, out)
	}

	all := map[string]built{}
	for _, name := range []string{server.name, client.name} {
		debs, err := filepath.Glob(dist + "/" + name + "_*.deb")
		if err != nil || len(debs) != 1 {
			return nil, fmt.Errorf("make deb wrote %q for %s", debs, name)
		}
		b := built{debs[0], tree(filepath.Join(shared, name))}
		if _, err := output(exec.Command("dpkg-deb", "--raw-extract", b.deb, string(b.root))); err != nil {
			return nil, err
		}
		all[name] = b
	}

	return all, nil
})

func thePackage(t *testing.T) built { return packageOf(t, server) }

func packageOf(t *testing.T, p product) built {
	t.Helper()
	testenv.Extended(t)
	hsmtest.Tool(t, "dpkg-deb")
	all, err := buildOnce()
	if err != nil {
		t.Fatal(err)
	}
	return all[p.name]
}

// thorough reports whether this is "make test-package".
func thorough() bool { return os.Getenv("KEYFERRY_PACKAGE") != "" }

func onlyThorough(t *testing.T) {
	t.Helper()
	if !thorough() {
		t.Skip("slow: make test-package runs it")
	}
}

// run runs a program in dir, and returns all that it printed.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(hsmtest.Tool(t, name), args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%.3000s", want, text)
		}
	}
}
