package situation

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// A page waits only briefly for a comparison, and knows if it got an earlier one or none. Complete never returns such a result.
func TestGlance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(nil, 2, 1, 3)
		source := new(Source)
		slot := statetest.Slot(0)

		// slowly returns what a page gets while a comparison hangs, and lets that end.
		slowly := func() *Situation {
			calls := make(chan struct{}, 2)
			release := make(chan struct{})
			began := time.Now()
			v := source.GlanceAt(func() *Situation {
				calls <- struct{}{}
				if len(calls) == 1 {
					<-release
				}
				return h.look()
			})

			if waited := time.Since(began); waited != pagePatience {
				t.Errorf("the page waited for %v", waited)
			}

			close(release)
			synctest.Wait()
			v.Status.Quorum = true
			return v
		}

		if v := slowly(); !v.Uncompared() || v.Verified() || len(v.Coverage) > 0 || v.BackedUp().Complete() {
			t.Errorf("before the first result: %+v", v)
		}

		first := h.now
		h.s = statetest.WithKey(h.s, slot, "node1", statetest.Key(slot, 3, h.now))
		h.now = h.now.Add(time.Minute)
		v := slowly()
		if !v.Comparing || v.Uncompared() || v.Verified() || v.Compared != first || v.Summary.Everywhere != 3 || len(v.BackedUp().Keys) != 3 || v.State != h.s {
			t.Errorf("during the second comparison: %+v", v)
		}

		h.s = statetest.WithKey(h.s, slot, "node1", statetest.Key(slot, 4, h.now))
		for _, v := range []*Situation{source.GlanceAt(h.look), source.Complete(h.look)} {
			if v.Comparing || v.Summary.Gaps != 2 || len(v.BackedUp().Keys) != 5 {
				t.Errorf("after a quick comparison: %+v", v)
			}
		}
	})
}

// A comparison that began before a request may lack a change that the person has just made, so it is not taken as current.
func TestGlanceWaitsForALaterRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := newHistory(nil, 2, 1, 3)
		source := new(Source)
		slot := statetest.Slot(0)
		after := *before
		after.s = statetest.WithKey(before.s, slot, "node1", statetest.Key(slot, 3, before.now))
		go source.GlanceAt(func() *Situation { time.Sleep(pagePatience / 2); return before.look() })
		synctest.Wait()
		if v := source.GlanceAt(after.look); v.Comparing || v.Summary.Gaps != 1 {
			t.Errorf("comparing: %v, %+v", v.Comparing, v.Summary)
		}
	})
}

func TestLargeCluster(t *testing.T) {
	keys := statetest.New(1, 1, 5000, time.Now()).Keys[statetest.Slot(0)]["node1"]
	for nodes, want := range map[int]bool{5: false, 39: false, 40: true} {
		held := map[string]model.Inventory{}
		for i := range nodes {
			held[statetest.Node(i)] = keys
		}
		if got := isLarge(&state.State{Keys: map[string]map[string]model.Inventory{"full": held}}); got != want {
			t.Errorf("%d nodes with a full slot: %v", nodes, got)
		}
	}
}
