package node

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

// TestReachesMore: the lead goes to who reaches more voters, and only after a while.
func TestReachesMore(t *testing.T) {
	now := time.Now()
	answers := func(sees ...string) acts.Seen { return acts.Seen{Last: now, Health: acts.Health{Sees: sees}} }
	silent := func(d time.Duration) acts.Seen { return acts.Seen{Last: now.Add(-d), Error: "no route"} }
	three, five := []string{"a", "b", "c"}, []string{"a", "b", "c", "d", "e"}
	for _, c := range []struct {
		what   string
		voters []string
		seen   map[string]acts.Seen
		want   string
	}{
		{"all answer", three, map[string]acts.Seen{"b": answers("a", "c"), "c": answers("a", "b")}, ""},
		{"one is cut off from the leader alone", three, map[string]acts.Seen{"b": silent(time.Minute), "c": answers("a", "b")}, "c"},
		{"one has just become silent", three, map[string]acts.Seen{"b": silent(silence), "c": answers("a", "b")}, ""},
		{"one is down", three, map[string]acts.Seen{"b": silent(time.Minute), "c": answers("a")}, ""},
		{"one was never reached", three, map[string]acts.Seen{"b": {Error: "no route"}, "c": answers("a", "b")}, "c"},
		{"nobody was asked yet", three, map[string]acts.Seen{}, ""},
		{"another reaches it, and not the rest", five, map[string]acts.Seen{"b": silent(time.Minute), "c": answers("a", "b"), "d": answers("a"), "e": answers("a")}, ""},
		{"the one that reaches most", five, map[string]acts.Seen{"b": silent(time.Minute), "c": silent(time.Minute), "d": answers("a", "b", "e"), "e": answers("a", "b", "c", "d")}, "e"},
		{"it is reached by one without a vote", []string{"a", "b"}, map[string]acts.Seen{"b": silent(time.Minute), "c": answers("a", "b")}, ""},
	} {
		if got := reachesMore("a", c.voters, c.seen, now); got != c.want {
			t.Errorf("%s: %q, not %q", c.what, got, c.want)
		}
	}
}
