package apiserver

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
)

func slotRoutes() []route {
	return []route{
		handle(api.ListSlots, listSlots),
		handle(api.SetLevel, setLevel),
	}
}

func listSlots(c *call, _ api.None) (api.ListSlotsResponse, error) {
	all := c.m.State().Slots
	r := api.ListSlotsResponse{Node: c.m.Name(), Here: c.m.Slots.Here(), Slots: []cluster.Slot{}, Removed: c.m.Slots.Removed("")}
	for _, label := range slices.Sorted(maps.Keys(all)) {
		r.Slots = append(r.Slots, all[label])
	}
	return r, nil
}

func setLevel(c *call, q api.SetLevelRequest) (cluster.Seat, error) {
	return c.m.Slots.SetLevel(c.ctx, c.actor, q.Slot, cmp.Or(q.Node, c.m.Name()), q.Level)
}
