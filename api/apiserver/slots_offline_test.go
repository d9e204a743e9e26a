package apiserver

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestTokenOfOfflineNodeIsNotActive(t *testing.T) {
	slot := model.Slot{Label: "ca", Seats: map[string]model.Seat{"node1": {State: model.Active}, "node3": {State: model.Active}}}

	seats, last := withUnknownStates(slot, []string{"node2", "node3"})
	if len(seats) != 2 || seats["node1"].State != model.Active || seats["node3"].State != api.StateUnknown {
		t.Errorf("the tokens: %+v", seats)
	}
	if want := []api.LastState{{Slot: "ca", Node: "node3", State: model.Active}}; !slices.Equal(last, want) {
		t.Errorf("the last states: %+v", last)
	}
	if slot.Seats["node3"].State != model.Active {
		t.Error("the replicated state was changed")
	}
}
