package coverage

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// A sender that was idle notices each event that gives it work.
func TestIdleEnds(t *testing.T) {
	type world struct {
		*fsm.State
		p   fsm.Package
		now time.Time
	}
	holds := func(fp, stored string) fsm.Inventory {
		return fsm.Inventory{}.WithKeys(map[string]fsm.Held{fp: {Fingerprint: fp, Stored: stored}})
	}

	for name, event := range map[string]func(w *world){
		"new key":          func(w *world) { w.Keys["s"]["a"] = holds("new", "") },
		"copy gone":        func(w *world) { delete(w.Keys["s"], "b") },
		"copy differs":     func(w *world) { w.Keys["s"]["b"] = holds("k", "ff") },
		"new token":        func(w *world) { w.Slots["s"].Seats["d"] = fsm.Seat{} },
		"expired":          func(w *world) { w.now = w.p.Expires },
		"refused":          func(w *world) { w.p.Refusals = map[string]fsm.Refusal{"c": {}} },
		"never listed":     func(w *world) { w.p.Receipts = map[string]fsm.Receipt{"c": {Time: w.now.Add(-time.Minute)}} },
		"receiver removed": func(w *world) { w.p.Receivers = nil },
		"forgotten":        func(w *world) { w.p = fsm.Package{} },
		"ID used again": func(w *world) {
			w.p.Created = w.now
			w.p.Keys = []string{"other"}
		},
	} {
		w := world{now: time.Now(), State: &fsm.State{Nodes: map[string]fsm.Node{"a": {}, "b": {}, "c": {}, "d": {}},
			Slots: map[string]fsm.Slot{"s": {Seats: map[string]fsm.Seat{"a": {}, "b": {}, "c": {}}}},
			Keys:  map[string]map[string]fsm.Inventory{"s": {"a": holds("k", ""), "b": holds("k", "")}}}}

		c := NewCensus()
		w.p = fsm.Package{ID: "p", Slot: "s", Auto: true, Keys: []string{"k"}, Receivers: []string{"c"}, Expires: w.now.Add(time.Hour)}
		idle := func() bool {
			w.Packages = map[string]fsm.Package{w.p.ID: w.p}
			is, _ := c.Idle(w.State, "s", "a", w.now)
			return is
		}
		if !idle() || len(c.idle["a"].pending) > 0 {
			t.Fatal("a key in transit is still to be checked")
		}

		event(&w)
		if idle() {
			t.Errorf("%s: the sender stays idle", name)
		}
	}
}
