package custody

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestCustodyMap(t *testing.T) {
	seats := func(mode string) map[string]fsm.Seat {
		return map[string]fsm.Seat{"node1": {Node: "node1", Module: "softhsm", Mode: mode, State: fsm.Active}}
	}

	s := &fsm.State{
		Nodes: map[string]fsm.Node{"node1": {Name: "node1", Protector: fsm.ByFile}, "node2": {Name: "node2", Protector: fsm.ByFile}},
		Slots: map[string]fsm.Slot{
			"auto": {Label: "auto", Seats: seats(fsm.Generated), RotateEvery: 90},
			"hand": {Label: "hand", Seats: seats(fsm.Manual)},
		},
	}
	list := CustodyMap(s)
	if len(list) != 2 || list[0].Slot != "auto" || list[0].Protector != fsm.ByFile || list[0].Rotate != 90 || list[0].Due.IsZero() {
		t.Errorf("custody: %+v", list)
	}
	if hand := list[1]; hand.Mode != fsm.Manual || hand.Protector != "" || !hand.Due.IsZero() {
		t.Errorf("a manual slot: %+v", hand)
	}
}
