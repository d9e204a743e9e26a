package hsm

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
)

// An idleNode uses a budget as a node does, and counts its calls. TestCallsOfPolls shows that they do not grow with the token.
type idleNode struct {
	mu       sync.Mutex
	calls    int
	searches []time.Time
	polls    map[int]int // by slot
}

func (n *idleNode) add(calls, searches int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls += calls
	for range searches {
		n.searches = append(n.searches, time.Now())
	}
}

func runIdleNode(ctx context.Context, limit, slots int) *idleNode {
	const sampleCalls, scanCalls = 60, 7
	b := &budget{line: make(chan struct{}, 1)}
	n := &idleNode{polls: map[int]int{}}
	var work sync.WaitGroup
	defer work.Wait()
	every := func(pause time.Duration, f func()) {
		work.Go(func() {
			for retry.Sleep(ctx, pause) == nil {
				f()
			}
		})
	}

	for slot := range slots {
		every(0, func() {
			objects, err := b.await(ctx, limit)
			if err != nil {
				return
			}
			n.add(searchCalls+objects, 1)
			n.mu.Lock()
			defer n.mu.Unlock()
			n.polls[slot]++
		})
	}

	every(max(15*time.Second, checkPause(slots, limit)), func() {
		b.chargeInfo(slots, limit)
		n.add(3+2*slots, 0)
	})
	every(time.Minute, func() {
		b.charge(scanCalls)
		n.add(scanCalls, 1)
	})
	every(max(unknownPause, sampleCalls/sampleShare*time.Second/time.Duration(limit)), func() {
		b.charge(sampleCalls)
		n.add(sampleCalls, 2)
	})
	return n
}

func TestBudgetOfIdleNode(t *testing.T) {
	const period = 40*time.Minute - time.Second // so that no charge coincides with the end
	for _, c := range []struct {
		limit, slots int
		longest      time.Duration // between searches on the module
	}{
		{networkBudget, 1, 1500 * time.Millisecond},
		{networkBudget, 3, 1600 * time.Millisecond},
		{networkBudget, 12, 2200 * time.Millisecond},
		{networkBudget, 50, 3 * time.Second},
		{1, 1, 16 * time.Second},
		{1000, 12, minPollPause},
	} {
		t.Run(fmt.Sprintf("%d calls for %d slots", c.limit, c.slots), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), period)
				defer cancel()
				n := runIdleNode(ctx, c.limit, c.slots)

				if rate := float64(n.calls) / period.Seconds(); rate > float64(c.limit) {
					t.Errorf("%.2f calls a second", rate)
				}
				for i := 1; i < len(n.searches); i++ {
					if gap := n.searches[i].Sub(n.searches[i-1]); gap > c.longest {
						t.Fatalf("no search for %v", gap)
					}
					if i >= 10 && n.searches[i].Sub(n.searches[i-10]) <= time.Second {
						t.Fatalf("more than ten searches in the second before search %d", i)
					}
				}
				for slot := range c.slots {
					if d := n.polls[slot] - n.polls[0]; d < -2 || d > 2 { // the first turn needs no waiting
						t.Fatalf("the slots have had these polls: %v", n.polls)
					}
				}
			})
		})
	}
}

func TestPollsContinueWithAnyDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &budget{line: make(chan struct{}, 1)}
		b.charge(1_000_000)
		for range 3 {
			began := time.Now()
			if _, err := b.await(t.Context(), 1); err != nil || time.Since(began) > maxPollPause+time.Millisecond {
				t.Fatalf("a pause of %v: %v", time.Since(began), err)
			}
		}
	})
}
