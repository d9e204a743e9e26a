package coverage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// heldBy is a slot of three nodes, which hold these keys: "label id fingerprint".
func heldBy(nodes map[string][]string) *state.State {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	s := &state.State{Nodes: map[string]model.Node{}, Trust: map[string][]model.Edge{},
		Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {}}}
	for _, name := range []string{"node1", "node2", "node3"} {
		s.Nodes[name] = model.Node{Name: name, Joined: now}
		for _, other := range []string{"node1", "node2", "node3"} {
			if other != name {
				s.Trust[name] = append(s.Trust[name], model.Edge{Node: other, Since: now})
			}
		}
		s.Slots["ca"].Seats[name] = model.Seat{Node: name, State: model.Active, Since: now}
		inv := model.Inventory{Reported: now}
		for _, k := range nodes[name] {
			f := strings.Fields(k)
			inv = inv.WithKey(f[2], model.Held{Label: f[0], ID: f[1], Fingerprint: f[2], Class: model.PrivateKey, Type: "EC P-256", Since: now.Add(time.Hour)})
		}
		s.Keys["ca"][name] = inv
	}
	return s
}

func allAnswer(string) acts.Seen { return acts.Seen{Answers: true} }

func unsaved(*state.State, string, string) bool { return false }

func TestReadiness(t *testing.T) {
	s := heldBy(map[string][]string{
		"node1": {"ca 01 f1", "two 02 f2", "two 03 f3", "same 05 f5", "tls 07 f7"},
		"node2": {"ca 01 f1", "two 02 f2", "two 03 f3", "same 05 f6", "tls 07 f7"},
		"node3": {"ca 01 f1", "renamed 07 f7"},
	})
	for _, c := range []struct {
		name, says string
		want       Wanted
		ready      bool
		on         int
	}{
		{"on all", "", Wanted{Label: "ca"}, true, 3},
		{"by its ID", "", Wanted{ID: "01"}, true, 3},
		{"as it is called on one node", "", Wanted{Label: "renamed", Nodes: 1}, false, 0},
		{"under another label on one node", "", Wanted{Label: "tls"}, false, 2},
		{"on two of two", "", Wanted{Label: "two", ID: "02", Nodes: 2}, true, 2},
		{"on two of three", "", Wanted{Label: "two", ID: "02"}, false, 2},
		{"not made yet", "", Wanted{Label: "later", Nodes: 1}, false, 0},
		{"label of one, ID of another", "", Wanted{Label: "ca", ID: "02", Nodes: 1}, false, 0},
		{"a label of two keys", `"two" with ID 02 (fingerprint f2), "two" with ID 03`, Wanted{Label: "two", Nodes: 1}, false, 0},
		{"the names of another key", "2 keys of slot \"ca\" have this name", Wanted{Label: "same", ID: "05"}, false, 0},
		{"no name", "by its label, its ID or both", Wanted{}, false, 0},
		{"a strange ID", "hexadecimal", Wanted{ID: "0X"}, false, 0},
		{"too many nodes", "on 1 to 3 nodes, not on 4", Wanted{Label: "ca", Nodes: 4}, false, 0},
		{"fewer than none", "not on -1", Wanted{Label: "ca", Nodes: -1}, false, 0},
		{"no slot", `no slot "nowhere"`, Wanted{Slot: "nowhere", Label: "ca"}, false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.want.Slot == "" {
				c.want.Slot = "ca"
			}
			r, err := Ready(s, c.want, allAnswer, unsaved, time.Now())
			if c.says != "" {
				if err == nil || !strings.Contains(err.Error(), c.says) || !acts.IsRefusal(err) {
					t.Fatalf("error %v", err)
				}
				return
			}
			if err != nil || r.Ready != c.ready || len(r.Nodes) != c.on || len(r.Nodes)+len(r.Missing) != 3 {
				t.Errorf("%+v, %v", r, err)
			}
			for _, l := range r.Missing {
				if l.Reason == "" {
					t.Errorf("no reason for %s", l.Node)
				}
			}
		})
	}
}

// TestReadyNodes: a node counts only while its slot is open and it answers.
func TestReadyNodes(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}})
	seat := s.Slots["ca"].Seats["node2"]
	seat.State, seat.Reason = model.Down, "waits for its code"
	s.Slots["ca"].Seats["node2"] = seat
	r, err := Ready(s, Wanted{Slot: "ca", Label: "ca", Nodes: 2}, func(n string) acts.Seen { return acts.Seen{Answers: n != "node3"} }, unsaved, time.Now())
	if err != nil || r.Ready || fmt.Sprint(r.Nodes) != "[node1]" || len(r.Missing) != 2 || !strings.Contains(r.Missing[0].Reason, "waits for its code") ||
		!strings.Contains(r.Missing[1].Reason, "is offline") {
		t.Errorf("%+v, %v", r, err)
	}
	if r.Missing[0].Since.IsZero() {
		t.Error("nothing says since when the slot is closed")
	}
}

// TestReadyByPolicy: the policy of the slot says who counts, and how many are enough.
func TestReadyByPolicy(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {}})
	for _, c := range []struct {
		policy model.SyncPolicy
		nodes  int
		ready  bool
		part   int
	}{
		{model.SyncPolicy{}, 0, false, 3}, {model.SyncPolicy{Ready: 2}, 0, true, 3}, {model.SyncPolicy{Ready: 2}, 3, false, 3},
		{model.SyncPolicy{Nodes: []string{"node1", "node2"}}, 0, true, 2}, {model.SyncPolicy{Nodes: []string{"node1", "node3"}, Ready: 1}, 0, false, 2},
		{model.SyncPolicy{Nodes: []string{"node1", "node3"}}, 1, true, 2}, {model.SyncPolicy{Ready: 1}, 0, true, 3},
		{model.SyncPolicy{Ready: 7}, 0, false, 3}, // of nodes that have left since
	} {
		slot := s.Slots["ca"]
		slot.Sync = c.policy
		s.Slots["ca"] = slot
		if r, err := Ready(s, Wanted{Slot: "ca", Label: "ca", Nodes: c.nodes}, allAnswer, unsaved, time.Now()); err != nil || r.Ready != c.ready ||
			len(r.Nodes)+len(r.Missing) != c.part {
			t.Errorf("%+v, %d nodes: %+v, %v", c.policy, c.nodes, r, err)
		}
	}
}

// Several keys are ready only where they are together.
func TestAllReady(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"a 01 f1", "b 02 f2"}, "node2": {"a 01 f1"}, "node3": {"b 02 f2"}})
	for _, c := range []struct {
		labels, ids []string
		nodes       int
		ready       bool
		says        string
	}{
		{labels: []string{"a", "b"}, nodes: 1, ready: true},
		{ids: []string{"01", "02"}, nodes: 1, ready: true},
		{labels: []string{"a", ""}, ids: []string{"", "02"}, nodes: 1, ready: true},
		{labels: []string{"a", "b"}, nodes: 2}, // each is on two nodes
		{labels: []string{"a", "later"}, nodes: 1},
		{labels: []string{"a", "b"}, ids: []string{"02", "01"}, nodes: 1},
		{labels: []string{"a", "b"}, ids: []string{"01"}, says: "do not form pairs"},
		{labels: []string{"a", ""}, says: "by its label, its ID or both"},
		{says: "by its label, its ID or both"},
		{labels: make([]string, MaxWanted+1), says: "at most 100"},
	} {
		var all Readinesses
		keys, err := WantedKeys("ca", c.labels, c.ids, c.nodes)
		if err == nil {
			all, err = AllReady(s, keys, allAnswer, unsaved, time.Now())
		}
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) || all.Ready != c.ready || err == nil && len(all.Keys) != 2 {
			t.Errorf("%+v: %+v, %v", c, all, err)
		}
	}
}
