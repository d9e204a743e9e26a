package custody

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCustodyMap(t *testing.T) {
	seats := func(mode string) map[string]model.Seat {
		return map[string]model.Seat{"node1": {Node: "node1", Module: "softhsm", Mode: mode, State: model.Active}}
	}

	s := &state.State{
		Nodes: map[string]model.Node{"node1": {Name: "node1", Protector: model.ByFile}, "node2": {Name: "node2", Protector: model.ByFile}},
		Slots: map[string]model.Slot{
			"auto": {Label: "auto", Seats: seats(model.Generated), RotateEvery: 90},
			"hand": {Label: "hand", Seats: seats(model.Manual)},
		},
	}
	list := CustodyMap(s)
	if len(list) != 2 || list[0].Slot != "auto" || list[0].Protector != model.ByFile || list[0].Rotate != 90 || list[0].Due.IsZero() {
		t.Errorf("custody: %+v", list)
	}
	if hand := list[1]; hand.Mode != model.Manual || hand.Protector != "" || !hand.Due.IsZero() {
		t.Errorf("a manual slot: %+v", hand)
	}
}
