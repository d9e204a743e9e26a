package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCodeNotChanged(t *testing.T) {
	seats := map[string]model.Seat{"node1": {Mode: model.Manual}, "node2": {Mode: model.Manual, OldCode: true}}
	v := &Situation{Node: "node1", State: &state.State{Slots: map[string]model.Slot{"ca": {Seats: seats}}}}
	if got := v.oldCodeProblems(); len(got) != 1 || got[0].Text != "The authentication code of slot ca was changed on another node, but not on node2." {
		t.Errorf("%+v", got)
	}
}
