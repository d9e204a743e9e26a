package signing

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestUsageOfTwoNodes follows node1's view through an outage and a restart of node2.
func TestUsageOfTwoNodes(t *testing.T) {
	at := func(hour, minute int) time.Time { return time.Date(2026, 3, 1, hour, minute, 0, 0, time.UTC) }
	build := model.Client{Name: "build", Created: at(8, 10)}
	other := model.Client{Name: "other", Created: at(8, 10)}
	s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}},
		Clients: map[string]model.Client{"build": build, "other": other}}
	one := &usageLog{began: at(8, 0)}

	two := &usageLog{began: at(8, 0)}
	questions := 0
	fetch := func(now time.Time) {
		t.Helper()
		if err := one.fetch("node2", now, func(hour int64) (usageRecord, error) { questions++; return two.record(hour, now), nil }); err != nil {
			t.Fatal(err)
		}
	}

	check := func(what string, now time.Time, hour, signatures int, missing ...string) {
		t.Helper()
		h := one.day(s, "node1", []model.Client{build}, now)[UsageHours-1-now.Hour()+hour]
		if !h.Start.Equal(at(hour, 0)) || h.Signatures != signatures || !slices.Equal(h.Missing, missing) {
			t.Errorf("%s: %+v, want %d signatures without %v", what, h, signatures, missing)
		}
	}

	one.add(build, Usage{Signatures: 1}, at(8, 20))
	two.add(build, Usage{Signatures: 2}, at(8, 20))
	two.add(other, Usage{Signatures: 100}, at(8, 20))
	check("before node2 has answered", at(8, 30), 8, 1, "node2")
	check("before the client existed", at(8, 30), 7, 0)
	fetch(at(8, 30))
	check("both nodes", at(8, 30), 8, 3)
	check("node2 is silent", at(8, 32), 8, 3, "node2")

	two.add(build, Usage{Signatures: 4}, at(9, 5))
	fetch(at(10, 5))
	check("node2 is back", at(10, 5), 8, 3)
	check("the hour of its silence", at(10, 5), 9, 4)
	two.add(build, Usage{Signatures: 5}, at(10, 6))
	questions = 0
	fetch(at(10, 7))
	if questions != 1 {
		t.Errorf("%d questions, although only the current hour can change", questions)
	}

	for minute := range 20 {
		two = &usageLog{began: at(10, 10+minute)}
		fetch(at(10, 10+minute))
	}

	if runs := len(one.others[hourOf(at(10, 0))]["node2"]); runs != maxRuns {
		t.Errorf("%d runs are kept", runs)
	}

	two.add(build, Usage{Signatures: 6}, at(10, 50))
	fetch(at(11, 5))
	check("before the restarts", at(11, 5), 9, 4)
	check("the hour of the restarts", at(11, 5), 10, 11, "node2")
	check("after the restarts", at(11, 5), 11, 0)
	s.Nodes["node3"] = model.Node{Joined: at(11, 1)}
	check("before a node joined", at(11, 5), 9, 4)
	check("a node that never answered", at(11, 5), 11, 0, "node3")

	build.Created = at(8, 40)
	check("a new client with the same name", at(11, 5), 8, 0)
	delete(s.Clients, "build")
	one.prune(s, at(11, 5))
	if len(one.own[hourOf(at(8, 0))]) > 0 {
		t.Error("the counts of a revoked client are kept")
	}
	one.prune(s, at(35, 0))
	if len(one.own)+len(one.others) > 0 {
		t.Errorf("after a day: %v, %v", one.own, one.others)
	}
}

// TestUsageIsCounted: signatures and errors count for their client, and strangers for none.
func TestUsageIsCounted(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.client(t, NewClient{Name: "build"})
	if _, err := s.Sign(t.Context(), c, digestOf("a release", "p256", ECDSA, "sha256")); err != nil {
		t.Fatal(err)
	}

	for _, c := range []Credential{c, {Token: "wrong"}} {
		if _, err := s.Sign(t.Context(), c, digestOf("a release", "absent", ECDSA, "sha256")); err == nil {
			t.Fatal("an absent key has signed")
		}
	}

	if h := s.LastDay(s.Clients()...)[UsageHours-1]; h.Signatures != 1 || h.Others != 0 || h.Errors != 1 || h.Mean() <= 0 || h.Slowest != h.Mean() {
		t.Errorf("%+v", h)
	}
}
