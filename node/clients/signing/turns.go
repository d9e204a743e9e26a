package signing

import (
	"context"
	"slices"
	"sync"
	"time"
)

// scheduler schedules requests fairly on each module. The zero value is ready to use.
type scheduler struct {
	mu      sync.Mutex
	modules map[string]*moduleQueue // by name
}

// A moduleQueue holds the running and waiting requests of one module.
type moduleQueue struct {
	running map[string]int // turns by client
	total   int
	waiting []*waiter // the clients that wait, starting with the one that was served longest ago
}

// A waiter is a client with its waiting requests, the oldest first. A request's channel is closed when it has a turn.
type waiter struct {
	client   string
	requests []chan struct{}
}

// acquire waits for one of a module's turns, and reports whether it got one, which must be given back. More calls than turns would
// queue in the module, where they cannot be canceled.
func (t *scheduler) acquire(ctx context.Context, module, client string, turns int) bool {
	t.mu.Lock()
	l := t.modules[module]
	if l == nil {
		if t.modules == nil {
			t.modules = map[string]*moduleQueue{}
		}
		l = &moduleQueue{running: map[string]int{}}
		t.modules[module] = l
	}

	if l.total < turns {
		l.start(client)
		t.mu.Unlock()
		return true
	}
	ready := l.join(client)
	t.mu.Unlock()

	late := time.NewTimer(requestTimeout)
	defer late.Stop()
	select {
	case <-ready:
		return true
	case <-ctx.Done():
	case <-late.C:
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if !l.leave(client, ready) { // the turn came at the same moment
		l.end(client)
	}
	return false
}

func (t *scheduler) release(module, client string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.modules[module].end(client)
}

func (l *moduleQueue) start(client string) {
	l.total++
	l.running[client]++
}

func (l *moduleQueue) find(client string) int {
	return slices.IndexFunc(l.waiting, func(w *waiter) bool { return w.client == client })
}

func (l *moduleQueue) join(client string) chan struct{} {
	at := l.find(client)
	if at < 0 {
		at = len(l.waiting)
		l.waiting = append(l.waiting, &waiter{client: client})
	}
	ready := make(chan struct{})
	l.waiting[at].requests = append(l.waiting[at].requests, ready)
	return ready
}

// leave removes a request, and reports whether it was still waiting.
func (l *moduleQueue) leave(client string, ready chan struct{}) bool {
	at := l.find(client)
	if at < 0 {
		return false
	}
	w := l.waiting[at]
	i := slices.Index(w.requests, ready)
	if i < 0 {
		return false
	}
	if w.requests = slices.Delete(w.requests, i, i+1); len(w.requests) == 0 {
		l.waiting = slices.Delete(l.waiting, at, at+1)
	}
	return true
}

// end passes a turn to the waiting client that has the fewest. So clients share the module's time, however slow their keys are.
func (l *moduleQueue) end(client string) {
	l.total--
	l.running[client]--
	if l.running[client] == 0 {
		delete(l.running, client)
	}
	if len(l.waiting) == 0 {
		return
	}

	at := 0
	for i, w := range l.waiting {
		if l.running[w.client] < l.running[l.waiting[at].client] {
			at = i
		}
	}

	next := l.waiting[at]
	l.waiting = slices.Delete(l.waiting, at, at+1)
	l.start(next.client)
	close(next.requests[0])
	if next.requests = next.requests[1:]; len(next.requests) > 0 {
		l.waiting = append(l.waiting, next)
	}
}
