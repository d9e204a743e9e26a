package slotcmd

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestTokenOfOfflineNodeIsNotActive(t *testing.T) {
	var list api.ListSlotsResponse
	list.Slots = []model.Slot{{Label: "ca", Seats: map[string]model.Seat{"node1": {State: model.Active}, "node2": {State: model.Active}}}}
	nodes := make([]api.NodeStatus, 2)
	nodes[0].Name = "node1"
	nodes[0].Answers = true
	nodes[1].Name = "node2"

	var states []any
	slotTable(list, nodes, func(cells ...any) { states = append(states, cells[3]) })
	if !slices.Equal(states, []any{"STATE", "active", "node offline"}) {
		t.Errorf("the states are %v", states)
	}
}
