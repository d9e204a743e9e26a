package people

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"
)

// ErrCrowd reports that more logins are waiting than the node can check.
var ErrCrowd = errors.New("too many people are logging in to this node: try again in a few seconds, or use a passkey or another node")

// A loginQueue queues password checks from unknown addresses. Addresses with an earlier login bypass it, so that an attacker who guesses
// from many addresses cannot lock users out.
type loginQueue struct {
	next    chan struct{} // checks that are running or next
	waiting chan struct{} // all queued checks

	mu        sync.Mutex
	addresses map[string]time.Time // by address: the last successful login
}

func newLoginQueue() *loginQueue {
	return &loginQueue{next: make(chan struct{}, maxConcurrentHashes()), waiting: make(chan struct{}, maxQueuedLogins), addresses: map[string]time.Time{}}
}

// enter waits for the turn of a login from an address. The caller must call leave after checking the password.
func (c *loginQueue) enter(ctx context.Context, from string) (leave func(), err error) {
	if c.knows(from) {
		return func() {}, nil
	}

	select {
	case c.waiting <- struct{}{}:
	default:
		return nil, ErrCrowd
	}

	select {
	case c.next <- struct{}{}:
		return func() { <-c.next; <-c.waiting }, nil
	case <-ctx.Done():
		<-c.waiting
		return nil, ctx.Err()
	}
}

func (c *loginQueue) knows(from string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.addresses[from]
	return known
}

// remember records a successful login from an address. Beyond maxKnownAddresses, it evicts the least recently used one.
func (c *loginQueue) remember(from string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addresses[from] = time.Now()
	if len(c.addresses) <= maxKnownAddresses {
		return
	}
	oldest := from
	for place, last := range c.addresses {
		if last.Before(c.addresses[oldest]) {
			oldest = place
		}
	}
	delete(c.addresses, oldest)
}

const (
	// maxQueuedLogins bounds the queue. The last login waits three to six seconds; later ones are refused immediately.
	maxQueuedLogins = 40

	// maxKnownAddresses bounds the remembered addresses: five for each possible account.
	maxKnownAddresses = 1000
)

// maxConcurrentHashes returns the limit of concurrent hashes: each takes 64 MiB and a core for 0.15 s. One core is left for Raft, or a flood
// of logins would cost the cluster its leader.
func maxConcurrentHashes() int { return max(1, min(2, runtime.GOMAXPROCS(0)-1)) }
