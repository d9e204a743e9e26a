package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// withUnknownStates returns the seats of a slot without the states that offline nodes have reported, and those states.
func withUnknownStates(slot model.Slot, offline []string) (map[string]model.Seat, []api.LastState) {
	seats := slot.Seats
	var last []api.LastState
	for _, node := range offline {
		seat, has := seats[node]
		if !has {
			continue
		}

		last = append(last, api.LastState{Slot: slot.Label, Node: node, State: seat.State})
		seat.State = api.StateUnknown
		seats = cow.With(seats, node, seat)
	}
	return seats, last
}
