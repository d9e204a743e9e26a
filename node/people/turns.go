package people

import (
	"context"
	"sync"
)

// turns serializes the attempts on one name. Each is counted before the next is checked, so concurrency gains an attacker nothing.
type turns struct {
	mu    sync.Mutex
	lines map[string]*waiters
}

// waiters is the lock of one name.
type waiters struct {
	turn chan struct{} // holds a value while the lock is taken
	in   int           // holders and waiters
}

// take waits for the lock of name. The caller must call leave after counting its attempt.
func (t *turns) take(ctx context.Context, name string) (leave func(), err error) {
	t.mu.Lock()
	l := t.lines[name]
	if l == nil {
		if t.lines == nil {
			t.lines = map[string]*waiters{}
		}
		l = &waiters{turn: make(chan struct{}, 1)}
		t.lines[name] = l
	}
	l.in++
	t.mu.Unlock()
	out := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if l.in--; l.in == 0 {
			delete(t.lines, name)
		}
	}
	select {
	case l.turn <- struct{}{}:
		return func() { <-l.turn; out() }, nil
	case <-ctx.Done():
		out()
		return nil, ctx.Err()
	}
}
