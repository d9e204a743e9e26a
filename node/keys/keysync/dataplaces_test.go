package keysync

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestDataPlaces: what becomes of a data object on each node, by what all of them hold.
func TestDataPlaces(t *testing.T) {
	x := model.Datum{Label: "fact", Digest: keyforms.Digest([]byte("x"))}
	y := model.Datum{Label: "fact", Digest: keyforms.Digest([]byte("y"))}
	large := model.Datum{Label: "fact", Obstacle: "it is too large"}
	holds := func(nodes string, d model.Datum) func(*state.State) {
		return func(s *state.State) {
			for _, node := range strings.Fields(nodes) {
				inv := s.Keys["CA"][node]
				inv.Data = map[string]model.Datum{"n": d}
				s.Keys["CA"][node] = inv
			}
		}
	}

	change := func(node string, f func(*model.Inventory)) func(*state.State) {
		return func(s *state.State) {
			inv := s.Keys["CA"][node]
			f(&inv)
			s.Keys["CA"][node] = inv
		}
	}

	removed := func(node string, d model.Datum) func(*state.State) {
		return change(node, func(i *model.Inventory) {
			i.DataGone = map[string]model.GoneDatum{"n": {Digest: d.Digest, At: syncNow}}
		})
	}

	closed := func(node string) func(*state.State) {
		return func(s *state.State) { s.Slots["CA"].Seats[node] = model.Seat{Node: node, State: model.Down} }
	}

	on := model.SyncPolicy{Mode: model.Automatic, Data: true}
	some := on
	some.Nodes = []string{"node2", "node3"}
	for _, c := range []struct {
		what   string
		policy model.SyncPolicy
		is     []func(*state.State)
		want   string // node1, node2, node3
		reason string // on some node
		from   string // "node: value of node"
	}{
		{"switched off", model.SyncPolicy{Mode: model.Automatic}, []func(*state.State){holds("node1", x)}, "", "", ""},
		{"on one", on, []func(*state.State){holds("node1", x)},
			"present missing missing", "copied to node2 automatically, from node1", "node2: x of node1, node3: x of node1"},
		{"everywhere", on, []func(*state.State){holds("node1 node2 node3", x)}, "present present present", "", ""},
		{"two values", on, []func(*state.State){holds("node1", x), holds("node2", y)}, "differs differs missing", "node1 and node2 have different values", ""},
		{"removed on one", on, []func(*state.State){holds("node1 node3", x), removed("node2", x)}, "present removed present", "writes it again", ""},
		{"the wrong one removed", on, []func(*state.State){holds("node1 node3", x), removed("node2", y)}, "present missing present", "", "node2: x of node1"},
		{"one of two wrong ones removed", on, []func(*state.State){holds("node1", x), holds("node3", y), removed("node2", y)},
			"differs missing differs", "", "node2: x of node1"},
		{"too large", on, []func(*state.State){holds("node1", large)}, "present missing missing", "it is too large", ""},
		{"too large on one", on, []func(*state.State){holds("node1", large), holds("node2", x)}, "present present missing",
			"it cannot be copied", "node3: x of node2"},
		{"a token that takes none", on, []func(*state.State){
			holds("node1 node3", x),
			change("node2", func(i *model.Inventory) { i.DataProblem = "cannot store data objects" }),
		}, "present missing present", "cannot store data objects", ""},
		{"no trust", on, []func(*state.State){holds("node1", x), func(s *state.State) { s.Trust["node2"] = nil }},
			"present missing missing", "node2 does not trust node1", "node3: x of node1"},
		{"the source is closed", on, []func(*state.State){holds("node1", x), closed("node1")}, "slot down missing missing", "or the slot is closed there", ""},
		{"the receiver is closed", on, []func(*state.State){holds("node1 node3", x), closed("node2")}, "present slot down present",
			"the slot is closed on node2", ""},
		{"the source takes no part", some, []func(*state.State){holds("node1", x)}, "", "", ""},
		{"one takes no part", some, []func(*state.State){holds("node1", y), holds("node2", x)}, " present missing", "", "node3: x of node2"},
	} {
		s := syncState(c.policy, 0)
		for _, f := range c.is {
			f(s)
		}

		slot := s.Slots["CA"]
		var got, from []string
		reasons := ""
		for _, o := range dataObjects(s, slot) {
			for _, node := range []string{"node1", "node2", "node3"} {
				got = append(got, string(o.Nodes[node]))
				reasons += o.Reasons[node] + "\n"
			}
		}

		for _, node := range coverage.TakesPart(slot) {
			for _, o := range slotData(s, slot, dataKind, node) {
				if p := o.statusOn(s, slot, node); len(p.from) > 0 {
					from = append(from, fmt.Sprintf("%s: %s of %s", node, map[string]string{x.Digest: "x", y.Digest: "y"}[p.digest], p.from[0]))
				}
			}
		}

		for _, w := range []struct{ got, want string }{{strings.Join(got, " "), c.want}, {strings.Join(from, ", "), c.from}} {
			if w.got != w.want {
				t.Errorf("%s: %q, want %q", c.what, w.got, w.want)
			}
		}

		if !strings.Contains(reasons, c.reason) {
			t.Errorf("%s: no node says %q:\n%s", c.what, c.reason, reasons)
		}
	}
}

// TestFittingData: nothing is taken from another node that nobody asked for, or that is not what the cluster knows.
func TestFittingData(t *testing.T) {
	fact := func(label, value string) hsm.Data {
		return hsm.Data{Label: []byte(label), Size: len(value), Value: []byte(value)}
	}

	wanted := map[string]string{}
	long := strings.Repeat("v", hsm.MaxData+1)
	for _, d := range []hsm.Data{fact("a", "1"), fact("b", "2"), fact("c", "3"), fact("long", long), fact("", "nameless"), fact("cut", "4")} {
		wanted[keyforms.DataName(d)] = keyforms.Digest(d.Value)
	}

	cut := fact("cut", "4")
	cut.Size = 5
	sent := []hsm.Data{
		fact("a", "1"), fact("a", "1"), fact("b", "another value"), fact("long", long), fact("", "nameless"), cut, fact("not wanted", "1"), fact("c", "3"),
	}
	for room, want := range map[int]string{9: "a c", 1: "a", 0: ""} {
		if taken, list := dataKind.selectWanted(sent, wanted, room); strings.Join(list, " ") != want || len(taken) != len(list) {
			t.Errorf("with room for %d: %v", room, list)
		}
	}
}
