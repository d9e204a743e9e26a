package apps

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestHold checks the decisions of node1, in a cluster of three.
func TestHold(t *testing.T) {
	now := time.Now()
	type change func(*round)
	silent := func(nodes ...string) change {
		return func(r *round) { r.answers = func(n string) bool { return !slices.Contains(nodes, n) } }
	}

	turn := func(left time.Duration) change {
		return func(r *round) { r.app.Turns = map[string]model.Turn{"node2": {Until: now.Add(left)}} }
	}

	ran := func(ok bool, ago time.Duration) change {
		return func(r *round) { r.app.Runs = map[string]model.Run{"node2": {OK: ok, Time: now.Add(-ago)}} }
	}

	on := func(nodes ...string) change { return func(r *round) { r.app.Nodes = nodes } }
	noQuorum := func(r *round) { r.quorum = false }
	closed := func(r *round) { r.state.Slots["ca"].Seats["node2"] = model.Seat{State: model.Down} }
	noToken := func(r *round) { delete(r.state.Slots["ca"].Seats, "node2") }

	const busy, last = "being restarted on node2", "last running instance"
	for name, c := range map[string]struct {
		changes            []change
		running, maybeDown string // part of the cause; empty: it restarts
		stopped            bool   // the running one
	}{
		"all is well":                {},
		"another has the turn":       {[]change{turn(time.Minute)}, busy, busy, false},
		"it died with the turn":      {[]change{turn(time.Minute), silent("node2")}, busy, "", false},
		"its turn has expired":       {changes: []change{turn(-time.Second), silent("node2")}},
		"expired, and no third":      {[]change{turn(-time.Second), on("node1", "node2")}, "node2 has not reported", "", true},
		"failed there":               {[]change{ran(false, time.Hour)}, "failed on node2", "", true},
		"failed there, and offline":  {[]change{ran(false, time.Hour), silent("node2")}, "failed on node2", "", true},
		"failed where it is no more": {changes: []change{ran(false, time.Hour), on("node1", "node3")}},
		"one is offline":             {changes: []change{silent("node2")}},
		"the only other is offline":  {[]change{silent("node2"), on("node1", "node2")}, last, "", true},
		"one closed, one offline":    {[]change{closed, silent("node3")}, "on node2 it waits for slot ca", "", true},
		"no quorum":                  {[]change{noQuorum, turn(time.Minute)}, "no majority", "", true},
		"the only instance":          {changes: []change{noQuorum, on("node1")}},
		"the only token":             {changes: []change{noToken, on("node1", "node2")}},
	} {
		s := &state.State{Nodes: map[string]model.Node{}, Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{}}}}
		for _, n := range []string{"node1", "node2", "node3"} {
			s.Nodes[n], s.Slots["ca"].Seats[n] = model.Node{Protocol: model.Protocol}, model.Seat{State: model.Active}
		}

		r := round{state: s, app: model.App{Name: "ejbca", Slots: []string{"ca"}}, quorum: true, now: now}
		silent()(&r)
		for _, change := range c.changes {
			change(&r)
		}

		s.Apps = map[string]model.App{"ejbca": r.app}
		for u, want := range map[urgency]string{running: c.running, maybeDown: c.maybeDown, down: ""} {
			h := r.hold("node1", u)
			if (h.Cause == "") != (want == "") || !strings.Contains(h.Cause, want) || h.Stopped() != (u == running && c.stopped) {
				t.Errorf("%s, urgency %d: %+v, want %q", name, u, h, want)
			}
		}
	}
}

// oneSlot stands in for the slots of a node.
type oneSlot struct {
	SlotCodes
	open bool
}

func (s *oneSlot) Opened(string) (there, open bool) { return true, s.open }

// Only the first restart after a boot is certain that the application is down, however often the daemon starts before it.
func TestUrgencyAfterStart(t *testing.T) {
	h := nodetest.Host(t)
	seat := model.Seat{Serial: "1", Module: "softhsm", Mode: model.Manual, State: model.Active}
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Restart: model.Restart{Kind: model.RestartCommand, Target: "x"}}
	for _, c := range []commands.Command{&commands.PutSeat{Slot: "ca", Seat: seat}, &commands.PutApp{App: app}} {
		if _, err := h.Cluster.Apply(t.Context(), c, nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}

	const none urgency = -1
	for i, start := range []struct {
		boot string
		open []bool // the slot, at each look
		want urgency
	}{
		{"a", []bool{true}, none}, // the application is new
		{"a", []bool{true}, maybeDown},
		{"b", []bool{false}, none},
		{"b", []bool{false, true}, down},
		{"b", []bool{false, true}, maybeDown},
		{"c", []bool{true}, down},
	} {
		slot := &oneSlot{}
		a := New(h, slot, Config{})
		a.boot = start.boot
		for _, isOpen := range start.open {
			slot.open = isOpen
			a.scheduleOpened()
		}
		if p, planned := a.runner.plans["ejbca"]; planned != (start.want != none) || (planned && p.urgency != start.want) {
			t.Errorf("start %d: planned %t with urgency %d, want %d", i, planned, p.urgency, start.want)
		}
	}
}
