package coverage

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// withKey is a slot in which node1 and node2 report keys with the same names and fingerprint.
func withKey(mode string, first, second model.Held, serials ...string) *state.State {
	s := clustered(mode, nil, serials...)
	s.Keys["ca"]["node1"] = s.Keys["ca"]["node1"].WithKey(first.Fingerprint, first)
	s.Keys["ca"]["node2"] = s.Keys["ca"]["node2"].WithKey(second.Fingerprint, second)
	return s
}

// TestMatchByName checks everything that counts copies, with reports of current and of older nodes.
func TestMatchByName(t *testing.T) {
	// The fingerprint is the one that programs of protocol 2 report for these names.
	named := model.Held{
		Fingerprint: "523dbb37a1cdeeae070fbbbe6a8c3cc5575d8c8054897e5fbd5132f7b4fca36f",
		Class:       model.PrivateKey,
		Type:        "0x4A",
		ID:          "01",
		Label:       "pq",
		Obstacle:    ObstacleExtractable,
	}
	with := func(h model.Held, traits string) model.Held { h.Traits = traits; return h }
	proved := model.Held{Fingerprint: "a", Class: model.PrivateKey, Type: "EC P-256", ID: "01", Label: "pq", Obstacle: ObstacleExtractable}

	aliased := proved // it has the label of its certificate
	aliased.Fingerprint = model.Nameprint(model.PrivateKey, "EC", "01", "", 0)
	for name, c := range map[string]struct {
		first, second model.Held
		present, last []string
	}{
		"names only":              {with(named, "k6"), with(named, "k6"), nil, []string{"node1", "node2"}},
		"one older node":          {with(named, "k6"), with(named, "u1"), nil, []string{"node1", "node2"}},
		"two older nodes":         {with(named, "u1"), with(named, "u1"), nil, []string{"node1", "node2"}},
		"older, without a label":  {aliased, aliased, nil, []string{"node1", "node2"}},
		"a public key by its ID":  {with(proved, "k3"), with(proved, "k3"), nil, []string{"node1", "node2"}},
		"one proved":              {with(proved, "k0"), with(proved, "k2"), []string{"node1"}, []string{"node1"}},
		"both proved":             {with(proved, "k0"), with(proved, "k0"), []string{"node1", "node2"}, nil},
		"sealed on an older node": {with(proved, "k0"), with(proved, "u1"), []string{"node1", "node2"}, nil},
	} {
		s := withKey(model.ByHand, c.first, c.second)
		now := time.Now()
		list := Of(s, allAnswer, now)
		ready, err := Ready(s, Wanted{Slot: "ca", Label: "pq", Nodes: 2}, allAnswer, unsaved, now)
		if err != nil || !slices.Equal(ready.Nodes, c.present) || ready.Ready != (c.last == nil) {
			t.Errorf("%s: ready: %+v, %v", name, ready, err)
		}
		if got := slices.Concat(list[0].LastCopies()...); !slices.Equal(got, c.last) || len(Summarize(list).Alone) != len(c.last) ||
			len(Tally(s, list, now)[0].Alone) != len(c.last) {
			t.Errorf("%s: last copies on %v, want %v; %+v", name, got, c.last, Summarize(list))
		}

		lost := min(len(c.last), 1)
		for node, other := range map[string]string{"node1": "node2", "node2": "node1"} {
			l := Lost(s, node)
			got := []int{l.Alone, len(s.HeldOnlyBy([]string{node})[node]), 1 - len(TheftOf(s, l, now).Held[0].Others), severedSlot(s, "ca", other, node).Only}
			if !slices.Equal(got, slices.Repeat([]int{lost}, 4)) {
				t.Errorf("%s: lost with %s by removal, force, theft and distrust: %v, want %d each", name, node, got, lost)
			}
		}
	}

	s := withKey(model.ByDevice, with(named, "k6"), with(named, "k6"), "one", "one", "another")
	k := Of(s, allAnswer, time.Now())[0]
	if k.Nodes["node1"] != Present || k.Nodes["node2"] != Present || Lost(s, "node1").Alone != 0 {
		t.Errorf("nodes that see the same token: %+v", k)
	}
	s.Keys["ca"]["node3"] = s.Keys["ca"]["node3"].WithKey(named.Fingerprint, with(named, "k6"))
	if got := fmt.Sprint(Of(s, allAnswer, time.Now())[0].LastCopies()); got != "[[node1 node2] [node3]]" {
		t.Errorf("last copies on two tokens: %s", got)
	}
}

// TestCoverageInDoubt: that a node is in doubt counts where another one has the key for certain.
func TestCoverageInDoubt(t *testing.T) {
	for what, c := range map[string]struct {
		first, second string // traits
		want          Presence
	}{
		"both certain": {"k0", "k0", Present}, "one in doubt": {"k0", "k3", Unknown}, "an older program": {"k0", "u1", Present},
	} {
		seat := model.Seat{State: model.Active}
		inventory := func(traits string) model.Inventory {
			return model.Inventory{Reported: time.Now()}.WithKeys(map[string]model.Held{"a": {Fingerprint: "a", Class: model.PrivateKey, Traits: traits}})
		}
		s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}},
			Keys: map[string]map[string]model.Inventory{"ca": {"node1": inventory(c.first), "node2": inventory(c.second)}}}
		slot := model.Slot{Label: "ca", Seats: map[string]model.Seat{"node1": seat, "node2": seat}}
		k := OneKey(s, slot, "a", func(string) acts.Seen { return acts.Seen{Answers: true} }, time.Now())
		if k.Nodes["node1"] != Present || k.Nodes["node2"] != c.want || (k.Reasons["node2"] == "") != (c.want == Present) {
			t.Errorf("%s: %v, because %q", what, k.Nodes, k.Reasons)
		}
	}
}
