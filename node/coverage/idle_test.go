package coverage

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A sender that was idle notices each event that gives it work.
func TestIdleEnds(t *testing.T) {
	type world struct {
		*state.State
		p   model.Package
		now time.Time
	}
	holds := func(fp, stored string) model.Inventory {
		return model.Inventory{}.WithKeys(map[string]model.Held{fp: {Fingerprint: fp, Stored: stored}})
	}

	for name, event := range map[string]func(w *world){
		"new key":          func(w *world) { w.Keys["s"]["a"] = holds("new", "") },
		"copy gone":        func(w *world) { delete(w.Keys["s"], "b") },
		"copy differs":     func(w *world) { w.Keys["s"]["b"] = holds("k", "ff") },
		"new token":        func(w *world) { w.Slots["s"].Seats["d"] = model.Seat{} },
		"expired":          func(w *world) { w.now = w.p.Expires },
		"refused":          func(w *world) { w.p.Refusals = map[string]model.Refusal{"c": {}} },
		"never listed":     func(w *world) { w.p.Receipts = map[string]model.Receipt{"c": {Time: w.now.Add(-time.Minute)}} },
		"receiver removed": func(w *world) { w.p.Receivers = nil },
		"forgotten":        func(w *world) { w.p = model.Package{} },
		"ID used again": func(w *world) {
			w.p.Created = w.now
			w.p.Keys = []string{"other"}
		},
	} {
		w := world{now: time.Now(), State: &state.State{Nodes: map[string]model.Node{"a": {}, "b": {}, "c": {}, "d": {}},
			Slots: map[string]model.Slot{"s": {Seats: map[string]model.Seat{"a": {}, "b": {}, "c": {}}}},
			Keys:  map[string]map[string]model.Inventory{"s": {"a": holds("k", ""), "b": holds("k", "")}}}}

		c := NewCensus()
		w.p = model.Package{ID: "p", Slot: "s", Auto: true, Keys: []string{"k"}, Receivers: []string{"c"}, Expires: w.now.Add(time.Hour)}
		idle := func() bool {
			w.Packages = map[string]model.Package{w.p.ID: w.p}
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
