package fsm

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
)

// Nodes must agree, whichever form their lists have.
func TestCompactKeysChangeNoResult(t *testing.T) {
	again := []step{
		{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("a"), testHeld("b"), testHeld("a")}}},
		{"node1", daemon1, &ReportKeys{Slot: "payments", Remove: []string{"a", "b", "a", "unknown"}, Put: []Held{testHeld("b")}}},
	}
	plain := new(State)
	compact := new(State)
	compacted := false
	for i, st := range slices.Concat(history(), again, succession()) {
		plain = play(t, plain, st)
		compact = CompactKeys(play(t, compact, st), compact)
		if plain.Hash() != compact.Hash() {
			t.Fatalf("step %d, %s, gives another state", i, st.cmd.Kind())
		}

		for slot, held := range compact.Keys {
			for node, inv := range held {
				if len(inv.Keys) > 0 || !maps.Equal(inv.List().Map(), plain.Keys[slot][node].Keys) {
					t.Fatalf("after step %d, %s has %v in %s", i, node, inv.List().Map(), slot)
				}
				compacted = compacted || inv.List().Len() > 0
			}
		}
	}

	if !compacted {
		t.Error("the history has no keys")
	}
}

// withManyKeys returns a state in which node1 holds n more keys, in a plain list.
func withManyKeys(t testing.TB, n int) *State {
	s := play(t, new(State), history()...)
	keys := make([]Held, n)
	for i := range keys {
		keys[i] = testHeld(fmt.Sprintf("%064x", i))
	}

	inv := s.Keys["payments"]["node1"]
	inv.setList(inv.List().with(nil, keys, nil))
	s.Keys = with(s.Keys, "payments", with(s.Keys["payments"], "node1", inv))
	return s
}

// A report must not copy the node's list, nor may finding its keys afterwards. That would take megabytes here.
func TestReportCostsTheSameAmongManyKeys(t *testing.T) {
	allocated := func(keys int) uint64 {
		s := CompactKeys(withManyKeys(t, keys), new(State))
		report := step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("new")}}}
		var samples []uint64
		for range 9 { // the least, because the counter includes other goroutines
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			next := CompactKeys(play(t, s, report), s)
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
	plain := withManyKeys(b, 5000).Keys["payments"]["node1"].List()
	prints := slices.Sorted(plain.Fingerprints())
	for form, list := range map[string]KeyList{"plain": plain, "compact": plain.compacted(nil)} {
		b.Run(form+"/lookup", func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				list.Get(prints[i%len(prints)])
			}
		})
		b.Run(form+"/all", func(b *testing.B) {
			for b.Loop() {
				for _, h := range list.All() {
					if h.Fingerprint == "" {
						b.Fatal("a key has no fingerprint")
					}
				}
			}
		})
	}
}
