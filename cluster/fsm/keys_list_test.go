package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A report may name a key twice, and may remove a key that it then puts back.
func TestReportWithRepeatedKeys(t *testing.T) {
	s := play(t, new(state.State), history()...)
	before := s.Keys["payments"]["node1"].List().Len()
	s = play(t, s,
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("a"), testHeld("b"), testHeld("a")}}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"a", "b", "a", "unknown"}, Put: []model.Held{testHeld("b")}}})
	if list := s.Keys["payments"]["node1"].List(); list.Has("a") || !list.Has("b") || list.Len() != before+1 {
		t.Errorf("the node has the keys %v", cow.SortedKeys(list.Map()))
	}
}

// withManyKeys returns a state in which node1 holds n more keys.
func withManyKeys(t testing.TB, n int) *state.State {
	s := play(t, new(state.State), history()...)
	keys := make([]model.Held, n)
	for i := range keys {
		keys[i] = testHeld(fmt.Sprintf("%064x", i))
	}

	inv := s.Keys["payments"]["node1"]
	inv.ChangeKeys(nil, keys, nil)
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node1", inv))
	return s
}

// A report must not copy the node's list, nor may finding its keys afterwards. That would take megabytes here.
func TestReportCostsTheSameAmongManyKeys(t *testing.T) {
	allocated := func(keys int) uint64 {
		s := withManyKeys(t, keys)
		report := step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new")}}}
		var samples []uint64
		for range 9 { // the least, because the counter includes other goroutines
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			next := play(t, s, report)
			changed := map[string]struct{}{}
			s.Keys["payments"]["node1"].List().AddChanges(changed, next.Keys["payments"]["node1"].List())
			runtime.ReadMemStats(&after)
			if _, found := changed["new"]; !found || len(changed) != 1 {
				t.Fatalf("the report has changed %v", changed)
			}
			samples = append(samples, after.TotalAlloc-before.TotalAlloc)
		}
		return slices.Min(samples)
	}

	few := allocated(50)
	many := allocated(5000)
	if many > 2*few {
		t.Errorf("a new key takes %d bytes among 50 keys, and %d among 5,000", few, many)
	}
}

func BenchmarkKeyList(b *testing.B) {
	list := withManyKeys(b, 5000).Keys["payments"]["node1"].List()
	prints := slices.Sorted(list.Fingerprints())
	b.Run("lookup", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			list.Get(prints[i%len(prints)])
		}
	})
	b.Run("all", func(b *testing.B) {
		for b.Loop() {
			for _, h := range list.All() {
				if h.Fingerprint == "" {
					b.Fatal("a key has no fingerprint")
				}
			}
		}
	})
}
