// Package testenv gives tests virtual time, a seed for random choices, and an unprivileged process.
package testenv

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble is synctest.Test, but on one processor under the race detector. In Go 1.26, all timers of a bubble share one context of
// the detector, and the process can crash when two processors run such timers at once (https://go.dev/issue/78156).
// The detector still finds races: it compares the order of accesses, which need not be simultaneous.
func Bubble(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	if race {
		enter()
		defer leave()
	}
	synctest.Test(t, f)
}

var (
	mu         sync.Mutex
	running    int // bubbles of parallel tests
	processors int // before the first of them
)

func enter() {
	mu.Lock()
	defer mu.Unlock()
	if running++; running == 1 {
		processors = runtime.GOMAXPROCS(1)
	}
}

func leave() {
	mu.Lock()
	defer mu.Unlock()
	if running--; running == 0 {
		runtime.GOMAXPROCS(processors)
	}
}
