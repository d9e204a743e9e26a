package apiserver

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
)

func slotRoutes() []route {
	return []route{
		handle(api.SetLevel, setLevel),
	}
}

func setLevel(c *call, q api.SetLevelRequest) (cluster.Seat, error) {
	return c.m.Slots.SetLevel(c.ctx, c.actor, q.Slot, cmp.Or(q.Node, c.m.Name()), q.Level)
}
