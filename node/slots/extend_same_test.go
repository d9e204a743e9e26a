package slots

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestWhichNodesCompareTheCodeOfAManualSlot(t *testing.T) {
	active := model.Seat{Mode: model.Manual, State: model.Active}
	for name, c := range map[string]struct {
		second model.Seat
		want   []string
	}{
		"active":        {active, []string{"node1", "node2"}},
		"closed":        {model.Seat{Mode: model.Manual, State: model.Down}, []string{"node1"}},
		"not admitted":  {model.Seat{Mode: model.Manual, State: model.Active, Waits: true}, []string{"node1"}},
		"an old code":   {model.Seat{Mode: model.Manual, State: model.Active, OldCode: true}, []string{"node1"}},
		"a shared slot": {model.Seat{Mode: model.Shared, State: model.Active}, nil},
	} {
		s := &state.State{
			Nodes: map[string]model.Node{"node1": {Protocol: protocolCompare}, "node2": {Protocol: protocolCompare}},
			Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"node1": active, "node2": c.second}}},
		}

		n := NewSlot{Label: "ca", Mode: model.Manual, SameCode: true}
		if got := n.comparingNodes(s, "node3"); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
