package cryptoki

import (
	"context"
	"sync"
	"time"
)

// A timeLimit is a context with a deadline, whose timer starts only when somebody waits for it. Most calls never do, and for each new
// timer Go wakes another thread.
type timeLimit struct {
	context.Context // the parent, which has no deadline
	deadline        time.Time

	mu      sync.Mutex
	ended   bool
	started context.Context // nil until start
	cancel  context.CancelFunc
}

func (l *timeLimit) Deadline() (time.Time, bool) { return l.deadline, true }

func (l *timeLimit) Done() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.start().Done()
}

func (l *timeLimit) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.started == nil && !l.ended && time.Now().Before(l.deadline) {
		return l.Context.Err()
	}
	return l.start().Err()
}

// start returns the context with the timer. The caller holds mu.
func (l *timeLimit) start() context.Context {
	if l.started == nil {
		l.started, l.cancel = context.WithDeadline(l.Context, l.deadline)
	}
	if l.ended {
		l.cancel()
	}
	return l.started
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
