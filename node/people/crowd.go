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

// A crowd queues password checks from unknown addresses. Addresses with an earlier login bypass it, so that an attacker who guesses
// from many addresses cannot lock users out.
type crowd struct {
	next    chan struct{} // checks that are running or next
	waiting chan struct{} // all queued checks

	mu     sync.Mutex
	places map[string]time.Time // by address: the last successful login
}

func newCrowd() *crowd {
	return &crowd{next: make(chan struct{}, hashAtOnce()), waiting: make(chan struct{}, maxStrangers), places: map[string]time.Time{}}
}

// enter waits for the turn of a login from an address. The caller must call leave after checking the password.
func (c *crowd) enter(ctx context.Context, from string) (leave func(), err error) {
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

func (c *crowd) knows(from string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.places[from]
	return known
}

// remember records a successful login from an address. Beyond maxPlaces, it evicts the least recently used one.
func (c *crowd) remember(from string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.places[from] = time.Now()
	if len(c.places) <= maxPlaces {
		return
	}
	oldest := from
	for place, last := range c.places {
		if last.Before(c.places[oldest]) {
			oldest = place
		}
	}
	delete(c.places, oldest)
}

const (
	// maxStrangers bounds the queue. The last login waits three to six seconds; later ones are refused immediately.
	maxStrangers = 40

	// maxPlaces bounds the remembered addresses: five for each possible account.
	maxPlaces = 1000
)

// hashAtOnce returns the limit of concurrent hashes: each takes 64 MiB and a core for 0.15 s. One core is left for Raft, or a flood
// of logins would cost the cluster its leader.
func hashAtOnce() int { return max(1, min(2, runtime.GOMAXPROCS(0)-1)) }
