package coverage

import (
	"maps"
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

func saved(*state.State, string, string) bool { return true }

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
		one, err := Ready(c.state, wanted, allAnswer, saved, moment)
		if err != nil || one.Ready != c.ready {
			t.Errorf("%s: %+v, %v", name, one, err)
		}

		all, err := AllReady(c.state, []Wanted{wanted, wanted}, allAnswer, saved, moment)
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

func TestReadyNeedsASecondCopy(t *testing.T) {
	onlyOnNode1 := func() *state.State {
		s := heldBy(keyOn("node1"))
		maps.DeleteFunc(s.Slots["ca"].Seats, func(node string, _ model.Seat) bool { return node != "node1" })
		return s
	}
	alone := func() *state.State {
		s := onlyOnNode1()
		s.Nodes = map[string]model.Node{"node1": s.Nodes["node1"]}
		return s
	}
	oneToken := func() *state.State { return seeing(heldBy(keyOn("node1 node2 node3")), "node1 node2 node3") }
	withDestination := func(s *state.State) *state.State {
		s.Backup.Runs = map[string][]model.BackupRun{"node1": {{Target: "nas"}}}
		return s
	}

	for name, c := range map[string]struct {
		state   *state.State
		nodes   int
		backup  BackupTest
		ready   bool
		refusal string
	}{
		"a slot on one of three nodes":   {onlyOnNode1(), 0, saved, false, "stay on node1 alone"},
		"one copy is said to be enough":  {onlyOnNode1(), 1, unsaved, true, ""},
		"one node without a destination": {alone(), 0, unsaved, false, "--nodes 1"},
		"one node before its backup":     {withDestination(alone()), 0, unsaved, false, ""},
		"one node after its backup":      {withDestination(alone()), 0, saved, true, ""},
		"one node with a carried backup": {alone(), 0, saved, true, ""},
		"three nodes with one token":     {oneToken(), 0, unsaved, false, "only one token"},
		"likewise if two are asked for":  {oneToken(), 2, unsaved, false, "only one token"},
		"one token and a backup":         {withDestination(oneToken()), 0, saved, true, ""},
	} {
		all, err := AllReady(c.state, []Wanted{{Slot: "ca", Label: "ca", Nodes: c.nodes}}, allAnswer, c.backup, moment)
		if all.Ready != c.ready || (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %+v, %v", name, all, err)
		}
	}
}
