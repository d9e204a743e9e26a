package keysync

import (
	"fmt"
	"maps"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// fullSlot is one slot as large as the design has it: 100 nodes that hold the same 5,000 keys.
func fullSlot() *state.State {
	s := &state.State{Nodes: map[string]model.Node{}, Trust: map[string][]model.Edge{}, Slots: map[string]model.Slot{},
		Keys: map[string]map[string]model.Inventory{"CA": {}}}
	slot := model.Slot{Label: "CA", Seats: map[string]model.Seat{}, Sync: model.SyncPolicy{Mode: model.Automatic}}
	for i := range 100 {
		name := simName(i)
		s.Nodes[name] = model.Node{Name: name, Status: model.Connected}
		slot.Seats[name] = model.Seat{Node: name, State: model.Active, Receiver: "statement"}
		for j := range 100 {
			if j != i {
				s.Trust[name] = append(s.Trust[name], model.Edge{Node: simName(j), Since: syncNow})
			}
		}
		keys := make(map[string]model.Held, 5000)
		for k := range 5000 {
			fp := fmt.Sprintf("%064x", k)
			keys[fp] = model.Held{Fingerprint: fp, Label: fp[50:], ID: fp[40:], Extractable: true, Since: syncNow, Class: model.PrivateKey, Type: "EC P-256"}
		}
		s.Keys["CA"][name] = model.Inventory{Reported: syncNow}.WithKeys(keys)
	}
	s.Slots["CA"] = slot
	return s
}

// withKey is s after a node has got another key.
func withKey(s *state.State, node, fp string) *state.State {
	next := *s
	next.Keys = maps.Clone(s.Keys)
	next.Keys["CA"] = maps.Clone(s.Keys["CA"])
	inv := next.Keys["CA"][node]
	inv = inv.WithKey(fp, model.Held{Fingerprint: fp, Label: fp, ID: fp[:40], Extractable: true, Since: syncNow, Class: model.PrivateKey, Type: "EC P-256"})
	next.Keys["CA"][node] = inv
	return &next
}

// spent is the computing time of this process so far: others may be at work on the machine.
func spent() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// timed runs f again and again.
func timed(b *testing.B, what string, want int, f func() int) {
	b.Run(what, func(b *testing.B) {
		began := spent()
		for b.Loop() {
			if n := f(); n != want {
				b.Fatalf("%d, and not %d", n, want)
			}
		}
		b.ReportMetric(float64((spent()-began).Microseconds())/1000/float64(b.N), "cpu-ms/op")
	})
}

// What the engine and the coverage page compute of a slot of the planned size.
func BenchmarkFullSlot(b *testing.B) {
	s := fullSlot()
	now, auto := syncNow.Add(time.Minute), s.Slots["CA"].Sync
	seen := func(string) acts.Seen { return acts.Seen{Answers: true, Last: now} }
	more := withKey(s, simName(0), strings.Repeat("ab", 32))
	timed(b, "ways", 0, func() int { return len(coverage.Ways(s, "CA", auto, now)) })
	timed(b, "coverage", 5001, func() int { return len(coverage.Of(more, seen, now)) })
	c := coverage.NewCensus() // as the engine keeps it
	c.Ways(s, "CA", auto, now)
	timed(b, "ways again", 0, func() int { return len(c.Ways(s, "CA", auto, now)) })
	timed(b, "a key comes and goes", 99, func() int { return len(c.Ways(more, "CA", auto, now)) + len(c.Ways(s, "CA", auto, now)) })
}
