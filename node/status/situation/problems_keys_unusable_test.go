package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// lockedKeyOn returns a cluster of node1, node2 and node3 as node1 sees it. The holders have the slot ca, with the non-extractable key
// signKey, which their tokens had before.
func lockedKeyOn(holders ...string) *Situation {
	now := time.Now()
	created := now.Add(-time.Hour)
	s := &state.State{
		Nodes: map[string]model.Node{},
		Slots: map[string]model.Slot{"ca": {Label: "ca", Created: created, Seats: map[string]model.Seat{}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {}},
	}
	v := &Situation{Now: now, Node: "node1", State: s, Status: cluster.Status{Quorum: true}, Seen: map[string]acts.Seen{}}
	for _, name := range []string{"node1", "node2", "node3"} {
		s.Nodes[name] = model.Node{Name: name, Protocol: model.Protocol}
		v.Seen[name] = acts.Seen{Answers: true, Last: now, Health: acts.Health{Uptime: time.Hour}}
	}

	key := model.Held{Fingerprint: "ab", Label: "signKey", Class: model.PrivateKey, Obstacle: coverage.ObstacleExtractable, Since: created.Add(time.Second)}
	for _, name := range holders {
		s.Slots["ca"].Seats[name] = model.Seat{Node: name, Serial: name, Mode: model.Generated, State: model.Active}
		s.Keys["ca"][name] = model.Inventory{Reported: now}.WithKeys(map[string]model.Held{"ab": key})
		if name == v.Node {
			v.Slots = []slots.View{{Label: "ca", Node: name, Mode: model.Generated, State: model.Active}}
		}
	}
	return v
}

type situationChange func(*Situation)

func compared(v *Situation, changes ...situationChange) *Situation {
	for _, change := range changes {
		change(v)
	}
	v.Coverage = coverage.Of(v.State, func(name string) acts.Seen { return v.Seen[name] }, v.Now)
	v.Summary = coverage.Summarize(v.Coverage)
	return v
}

func stopped(node string) situationChange {
	return func(v *Situation) { v.Seen[node] = acts.Seen{Last: v.Now.Add(-time.Minute)} }
}

func justStarted(node string) situationChange {
	return func(v *Situation) {
		v.Seen[node] = acts.Seen{Answers: true, Last: v.Now, Health: acts.Health{Uptime: time.Second}}
	}
}

func seated(node, mode string, state model.SeatState, closedBy string) situationChange {
	return func(v *Situation) {
		v.State.Slots["ca"].Seats[node] = model.Seat{Node: node, Serial: node, Mode: mode, State: state, CodeFacts: model.CodeFacts{ClosedBy: closedBy}}
	}
}

// keyName is the index of signKey in the maps of the state.
var keyName = model.Destruction{Slot: "ca", Key: model.Held{Fingerprint: "ab"}}.Name()

func keyAccepted(v *Situation) {
	v.State.Accepted = map[string]model.Acceptance{"ab ca": {Slot: "ca", Key: "ab"}}
}

func TestOutage(t *testing.T) {
	type changes = []situationChange
	deactivated := func(node string) situationChange { return seated(node, model.Manual, model.Down, "account/anna") }
	unheard := func(v *Situation) { v.Seen["node2"] = acts.Seen{} }
	noQuorum := func(v *Situation) { v.Status.Quorum = false }
	offlineMachine := func(v *Situation) { v.State.Settings.Offline = true }
	destroyed := func(v *Situation) { v.State.Destroyed = map[string]model.Destruction{keyName: {Slot: "ca"}} }

	for _, c := range []struct {
		name     string
		holders  string
		changes  changes
		severity string // empty if there is no problem
		remedy   string
	}{
		{"all is well", "node2", nil, "", ""},
		{"its node is offline", "node2", changes{stopped("node2")}, Bad, "Bring node2 back online."},
		{"it is accepted", "node2", changes{stopped("node2"), keyAccepted}, Bad, "Programs that need it fail."},
		{"another node has a clone", "node2 node3", changes{stopped("node2")}, "", ""},
		{"its slot is broken", "node2", changes{seated("node2", model.Generated, model.Broken, "")}, Bad, "Repair the slot on node2."},
		{"its slot waits for a code", "node2", changes{seated("node2", model.Manual, model.Down, ""), justStarted("node2")}, Bad, "Activate the slot on node2."},
		{"its slot is deactivated", "node2", changes{deactivated("node2")}, "", ""},
		{"deactivated, and then offline", "node2", changes{deactivated("node2"), stopped("node2")}, "", ""},
		{"one is deactivated, and the other fails", "node2 node3", changes{deactivated("node2"), stopped("node3")}, Bad, "Bring node3 back online."},
		{"its node is about to activate it", "node2", changes{seated("node2", model.Generated, model.Down, ""), justStarted("node2")}, Info, "just started"},
		{"its node has not activated it", "node2", changes{seated("node2", model.Generated, model.Down, "")}, Bad, "Activate the slot"},
		{"this node has just started", "node2", changes{unheard, justStarted("node1")}, Info, "just started"},
		{"this node has never seen its node", "node2", changes{unheard}, Bad, "Bring node2 back"},
		{"no majority", "node2", changes{stopped("node2"), stopped("node3"), noQuorum}, Bad, "may only be cut off"},
		{"an offline machine", "node2", changes{seated("node2", model.Generated, model.Broken, ""), offlineMachine}, "", ""},
		{"it is being destroyed", "node2", changes{stopped("node2"), destroyed}, "", ""},
	} {
		list := compared(lockedKeyOn(strings.Fields(c.holders)...), c.changes...).outageProblems()
		switch {
		case c.severity == "" && len(list) == 0:
		case len(list) != 1 || list[0].Severity != c.severity:
			t.Errorf("%s: %+v, want the severity %q", c.name, list, c.severity)
		case !strings.Contains(list[0].Text, "the key signKey of slot ca") || !strings.Contains(list[0].Remedy, c.remedy):
			t.Errorf("%s: %s %s", c.name, list[0].Text, list[0].Remedy)
		}
	}
}

// The forecast names a key as soon as only one node can use it.
func TestForecastNamesKeys(t *testing.T) {
	named := func(v *Situation) (nodes []string) {
		for _, f := range v.Forecasts() {
			if f.UnusableKeys() > 0 && f.Slots[0].Unusable[0].Label == "signKey" && strings.Contains(f.Sentence, "1 key cannot be used on any node") {
				nodes = append(nodes, f.Node)
			}
		}
		return nodes
	}

	for want, v := range map[string]*Situation{
		"":      compared(lockedKeyOn("node2", "node3")),
		"node1": compared(lockedKeyOn("node1"), keyAccepted),
		"node2": compared(lockedKeyOn("node2", "node3"), stopped("node3")),
		"node3": compared(lockedKeyOn("node2", "node3"), seated("node2", model.Manual, model.Down, "")),
	} {
		if got := strings.Join(named(v), " "); got != want {
			t.Errorf("the key is named for %q, want %q", got, want)
		}
	}
}
