package cryptoki

import (
	"context"
	"sync"
	"time"
)

// A timeLimit is a context with a deadline, whose timer starts only when somebody waits for it. Most calls never do, and for each new
// timer Go wakes another thread.
type timeLimit struct {
	context.Context // the parent
	deadline        time.Time

	mu      sync.Mutex
	ended   bool
	started context.Context // nil until Done is called
	cancel  context.CancelFunc
}

func (l *timeLimit) Deadline() (time.Time, bool) { return l.deadline, true }

func (l *timeLimit) Done() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.started == nil {
		l.started, l.cancel = context.WithDeadline(l.Context, l.deadline)
	}
	if l.ended {
		l.cancel()
	}
	return l.started.Done()
}

func (l *timeLimit) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.started != nil:
		return l.started.Err()
	case l.ended:
		return context.Canceled
	case !time.Now().Before(l.deadline):
		return context.DeadlineExceeded
	}
	return l.Context.Err()
}

// end cancels the context.
func (l *timeLimit) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	if l.started != nil {
		l.cancel()
	}
}
