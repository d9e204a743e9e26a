package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestCodeNotChanged(t *testing.T) {
	seats := map[string]fsm.Seat{"node1": {Mode: fsm.Manual}, "node2": {Mode: fsm.Manual, OldCode: true}}
	v := &Situation{Node: "node1", State: &fsm.State{Slots: map[string]fsm.Slot{"ca": {Seats: seats}}}}
	if got := v.oldCodeProblems(); len(got) != 1 || got[0].Text != "The authentication code of slot ca was changed on another node, but not on node2." {
		t.Errorf("%+v", got)
	}
}
