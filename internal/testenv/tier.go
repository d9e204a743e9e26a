package testenv

import (
	"strings"
	"sync"
	"testing"
)

// LeftOut is the reason with which make test skips the tests of make test-all.
const LeftOut = "make test-all runs this"

var smoke sync.Map // the names of top-level tests

// Large is for fixtures that start a node, a daemon or a browser. With -short it skips the test, unless that has called Smoke.
// Otherwise it waits until the machine has room, so call it after t.Parallel and before any deadline starts.
func Large(t testing.TB) {
	t.Helper()
	if testing.Short() && !isSmoke(t) {
		t.Skip(LeftOut)
	}
	if _, isTest := t.(*testing.T); isTest {
		machine.take(t)
	}
}

// Smoke keeps a large test in make test. At most twelve tests may call it.
func Smoke(t *testing.T) {
	t.Helper()
	smoke.Store(t.Name(), true)
	Large(t)
}

// Extended skips a test with -short, because it computes for long or needs a package that make test does not install.
func Extended(t testing.TB) {
	t.Helper()
	if isSmoke(t) {
		t.Fatal("a smoke test may need only what make test installs")
	}
	if testing.Short() {
		t.Skip(LeftOut)
	}
}

func isSmoke(t testing.TB) bool {
	top, _, _ := strings.Cut(t.Name(), "/")
	_, is := smoke.Load(top)
	return is
}
