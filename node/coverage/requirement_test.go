package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// keyOn returns the argument of heldBy for one key on some nodes.
func keyOn(nodes string) map[string][]string {
	held := map[string][]string{}
	for node := range strings.FieldsSeq(nodes) {
		held[node] = []string{"ca 01 f1"}
	}
	return held
}

// Nodes that see one token have one copy of a key, both for those who wait and in the metrics.
func TestReadyCountsTokens(t *testing.T) {
	shared := func(holders string) *state.State { return seeing(heldBy(keyOn(holders)), "node1 node2", "node3") }
	for name, c := range map[string]struct {
		state *state.State
		nodes int
		ready bool
	}{
		"two nodes with one token":          {shared("node1 node2"), 2, false},
		"two nodes with two tokens":         {shared("node1 node3"), 2, true},
		"one node is enough":                {shared("node1 node2"), 1, true},
		"three nodes with all tokens":       {shared("node1 node2 node3"), 3, true},
		"all tokens, but too few nodes":     {shared("node1 node3"), 3, false},
		"two nodes with one serial number":  {clustered(model.ByHand, keyOn("node1 node2"), "7", "7", "9"), 2, false},
		"a slot with only one token":        {seeing(heldBy(keyOn("node1 node2")), "node1 node2 node3"), 2, true},
		"one token that its HSM replicates": {clustered(model.ByDevice, keyOn("node1 node2"), "7", "7", "7"), 2, true},
	} {
		wanted := Wanted{Slot: "ca", Label: "ca", Nodes: c.nodes}
		one, err := Ready(c.state, wanted, allAnswer, moment)
		if err != nil || one.Ready != c.ready {
			t.Errorf("%s: %+v, %v", name, one, err)
		}

		all, err := AllReady(c.state, []Wanted{wanted, wanted}, allAnswer, moment)
		if err != nil || all.Ready != c.ready {
			t.Errorf("%s: several keys: %+v, %v", name, all, err)
		}

		slot := c.state.Slots["ca"]
		slot.Sync.Ready = c.nodes
		c.state.Slots["ca"] = slot
		tally := Tally(c.state, Of(c.state, allAnswer, moment), moment)[0]
		if (tally.Ready == 1) != c.ready {
			t.Errorf("%s: %+v", name, tally)
		}
	}
}
