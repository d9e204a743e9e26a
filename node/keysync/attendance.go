package keysync

import (
	"sync"
	"time"
)

// attendance records, for each slot, since when this node has been able to confirm deletions without a break: it was running, the
// slot was open, and the cluster had a quorum. It is not stored, because a restart is a break.
type attendance struct {
	mu    sync.Mutex
	slots map[string]stretch
}

type stretch struct{ since, last time.Time }

// overslept is the longest that the engine may run late after a delay ends. Beyond that, the process counts as suspended.
const overslept = 5 * time.Second

// attend records that the node can confirm deletions in a slot now, and returns since when. due holds the ends of their delays.
func (a *attendance) attend(slot string, due map[string]time.Time, now time.Time) (since time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, unbroken := a.slots[slot]
	for _, at := range due {
		unbroken = unbroken && (!at.After(s.last) || now.Sub(at) <= overslept)
	}
	if s.last = now; !unbroken {
		s.since = now
	}
	if a.slots == nil {
		a.slots = map[string]stretch{}
	}
	a.slots[slot] = s
	return s.since
}

func (a *attendance) interrupt(slot string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.slots, slot)
}

func (a *attendance) interruptAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.slots)
}
