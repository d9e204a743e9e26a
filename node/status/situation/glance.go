package situation

import (
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Comparing the keys of all nodes can take many seconds in a large cluster. There are therefore two ways to get a Situation. Current waits
// for the comparison, and is for everything that decides, acts or is read by programs. Glance is for pages: it leaves the comparison to
// a goroutine, and uses the previous result if the new one takes too long.

const (
	// largeCluster is the number of copies of keys from which a comparison can take longer than a page should.
	largeCluster = 200_000

	// pagePatience is how long Glance waits for a comparison.
	pagePatience = 300 * time.Millisecond
)

// A comparer runs one comparison at a time.
type comparer struct {
	mu      sync.Mutex
	running bool
	next    *round     // begins after the running one
	last    *Situation // of the last round, without its State
}

// A round is one comparison, for all who asked before it began.
type round struct {
	look   func() *Situation
	done   chan struct{}
	result *Situation
}

// Glance is like Current, but in a large cluster it waits only briefly for the comparison of keys, certificates and backups. After
// that, the result has Comparing set, and the last comparison or none. It is for display only.
func (s *Source) Glance(m *node.Member) *Situation {
	state := m.State()
	s = s.of(state)
	if !isLarge(state) {
		return s.Current(m)
	}
	return s.GlanceAt(func() *Situation { return s.gather(m) })
}

func isLarge(state *state.State) bool {
	copies := 0
	for _, held := range state.Keys {
		for _, inv := range held {
			copies += inv.List().Len()
		}
	}
	return copies >= largeCluster
}

// GlanceAt is like Glance for a large cluster, and takes the situation from look, as Complete does.
func (s *Source) GlanceAt(look func() *Situation) *Situation {
	r := s.askForRound(look)
	select {
	case <-r.done:
		return r.result
	case <-time.After(pagePatience):
	}
	s.comparer.mu.Lock()
	last := s.comparer.last
	s.comparer.mu.Unlock()
	return look().withEarlier(last)
}

// askForRound returns a round that begins after this call, so that its result has every change that the caller knows of.
func (s *Source) askForRound(look func() *Situation) *round {
	c := &s.comparer
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &round{look: look, done: make(chan struct{})}
	}
	if !c.running {
		c.running = true
		go s.runRounds()
	}
	return c.next
}

func (s *Source) runRounds() {
	c := &s.comparer
	c.mu.Lock()
	defer c.mu.Unlock()

	for c.next != nil {
		r := c.next
		c.next = nil
		c.mu.Unlock()
		r.result = s.Complete(r.look)
		r.result.backedUp() // computed once, and not by a page
		last := *r.result
		last.State = nil // or it would stay in memory until the next page
		c.mu.Lock()
		c.last = &last
		close(r.done)
	}

	c.running = false
}

// withEarlier completes a situation with the comparison of an earlier one, which may be nil.
func (v *Situation) withEarlier(last *Situation) *Situation {
	v.Comparing = true
	if last == nil {
		v.certified = certifiedKeys{}
		v.backedUp = func() backedUp { return backedUp{Coverage: catalog.Coverage{Guards: catalog.Unknown}} }
		return v
	}

	v.Compared = last.Now
	v.Coverage = last.Coverage
	v.Summary = last.Summary
	v.Turn = last.Turn
	v.Waiting = last.Waiting
	v.backedUp = last.backedUp
	v.localOnly = false
	v.checkCertificates(last.certified)
	return v
}

// Uncompared reports whether nothing is known of keys, certificates and backups, because their first comparison is still running.
func (v *Situation) Uncompared() bool { return v.Comparing && v.Compared.IsZero() }

// Verified reports whether the state and the comparison are both current, so that something may be shown as good.
func (v *Situation) Verified() bool { return v.Current() && !v.Comparing }
