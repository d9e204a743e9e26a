package situation

import (
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

func TestWeakerToken(t *testing.T) {
	manual := model.Seat{Mode: model.Manual}
	generated := model.Seat{Mode: model.Generated}
	stored := model.Seat{Mode: model.Manual, CodeFacts: model.CodeFacts{Kept: true}}
	shared := func(generation int) model.Seat { return model.Seat{Mode: model.Shared, Generation: generation} }
	splits := []model.Split{{Generation: 1, Threshold: 2}, {Generation: 2, Threshold: 3}, {Generation: 3, Threshold: 2, Cards: true}}
	const earlier = "warn: Slot ca has an earlier shared code on node2, which needs fewer custodians or no smart cards."

	for name, c := range map[string]struct {
		first, second model.Seat
		want          string
	}{
		"a temporary code":      {shared(1), manual, "warn: One authentication code activates slot ca on node2, although other nodes need its custodians."},
		"no code at all":        {shared(1), stored, "warn: node2 activates slot ca automatically, although other nodes need its custodians."},
		"fewer custodians":      {shared(2), shared(1), earlier},
		"no cards":              {shared(3), shared(2), earlier},
		"unattended":            {manual, generated, "info: node2 activates slot ca automatically, although people must enter its authentication code on other nodes."},
		"not admitted":          {shared(1), model.Seat{Mode: model.Manual, Waits: true}, ""},
		"beside one that waits": {model.Seat{Mode: model.Manual, Waits: true}, generated, ""},
		"both unattended":       {stored, generated, ""},
		"both shared":           {shared(3), shared(3), ""},
	} {
		slot := model.Slot{Seats: map[string]model.Seat{"node1": c.first, "node2": c.second}, Custody: splits}
		v := &Situation{Node: "node1", State: &state.State{Slots: map[string]model.Slot{"ca": slot}}}

		got := ""
		for _, p := range v.weakerTokenProblems() {
			got += fmt.Sprintf("%s: %s", p.Severity, p.Text)
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestWeakerTokenAwaitsItsCurrentCode(t *testing.T) {
	slot := model.Slot{
		Seats:   map[string]model.Seat{"node1": {Mode: model.Manual}, "node2": {Mode: model.Shared, Generation: 1}},
		Custody: []model.Split{{Generation: 1, Threshold: 2, Nodes: []string{"node1", "node2"}}},
	}
	v := &Situation{Node: "node1", State: &state.State{Slots: map[string]model.Slot{"ca": slot}}}
	if p := v.weakerProblem("ca", "node1", slots.WeaknessOf(slot, "node1")); p.Path != "/slots/ca/custody#prepare" {
		t.Errorf("without the code, the alert leads to %s", p.Path)
	}

	v.Needs = []acts.ShareNeed{{Slot: "ca", Purpose: acts.ForSwitching}}
	if v.AwaitsCurrentCode("ca", "node1") {
		t.Error("the node has the code, but it is asked for again")
	}
}
