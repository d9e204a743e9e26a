package testenv

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// places limit the large tests that run at once, in all processes of a machine. A place is an abstract socket, which the kernel gives
// to one process and frees even if that is killed.
type places struct {
	prefix string
	count  string

	mu      sync.Mutex
	tests   []string // of this process that have a place or wait for one
	waiting int
}

var machine = &places{prefix: "@keyferry-test-place-", count: cmp.Or(os.Getenv("KEYFERRY_PLACES"), strconv.Itoa(runtime.GOMAXPROCS(0)+1))}

// take holds a place until the test ends. Its subtests share it.
func (p *places) take(t testing.TB) {
	t.Helper()
	count, err := strconv.Atoi(p.count)
	if err != nil || count < 1 {
		t.Fatalf("KEYFERRY_PLACES must be a number from 1, not %q", p.count)
	}

	name := t.Name() + "/"
	if !p.enter(name) {
		return
	}

	began := time.Now()
	hint := time.AfterFunc(10*time.Minute, func() {
		fmt.Printf("%s still waits for other large tests. One may be suspended, or call t.Parallel after its fixture.\n", t.Name())
	})

	place, err := p.await(count)
	hint.Stop()
	t.Cleanup(func() {
		p.leave(name)
		if place != nil {
			place.Close()
		}
	})
	if err != nil {
		t.Fatalf("taking a place for a large test: %v", err)
	}
	if waited := time.Since(began); waited > time.Second {
		t.Logf("waited %v for other large tests", waited.Round(time.Second))
	}
}

// enter reports whether a test has to wait for a place. It need not if it, its parent or one of its subtests has one or waits for one.
func (p *places) enter(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.tests, func(other string) bool { return strings.HasPrefix(name, other) || strings.HasPrefix(other, name) }) {
		return false
	}
	p.tests = append(p.tests, name)
	p.waiting++
	return true
}

func (p *places) leave(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tests = slices.DeleteFunc(p.tests, func(other string) bool { return other == name })
}

// await returns a place, or nil if the test can use that of a paused one. Only the head of the queue looks for a place: otherwise the
// next test of the same process would take each one that becomes free. The others look now and then, in case the head is suspended.
func (p *places) await(count int) (place net.Listener, err error) {
	var head net.Listener
	for round := 1; ; round++ {
		if head == nil {
			head, err = p.try("queue")
		}
		for i := 0; i < count && (head != nil || round%100 == 0) && place == nil && err == nil; i++ {
			place, err = p.try(strconv.Itoa(i))
		}
		if p.stopWaiting(place != nil || err != nil) {
			break
		}
		time.Sleep(25 * time.Millisecond)
	}

	if head != nil {
		head.Close()
	}
	return place, err
}

// stopWaiting reports whether a wait is over: because done is true, or to avoid a deadlock. If the waiting tests use up -parallel, then the
// tests with places are paused, and their parallel subtests cannot start until one of the waiting tests has ended.
func (p *places) stopWaiting(done bool) bool {
	parallel, _ := strconv.Atoi(flag.Lookup("test.parallel").Value.String())
	p.mu.Lock()
	defer p.mu.Unlock()
	if done || (p.waiting >= parallel && len(p.tests) > p.waiting) {
		p.waiting--
		return true
	}
	return false
}

// try returns nil if the name is taken.
func (p *places) try(name string) (net.Listener, error) {
	ln, err := net.Listen("unix", p.prefix+name)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, nil
	}
	return ln, err
}
