package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/domains"
)

func domainRoutes() []route {
	return []route{
		handle(api.GetDomain, func(c *call, q api.SlotRef) (domains.View, error) { return c.m.Domains.View(c.m.State(), q.Slot) }),
		handle(api.CreateSpareCode, func(c *call, q api.SlotRef) (api.SpareCode, error) {
			code, err := c.m.Domains.NewSpare(c.ctx, c.caller(), q.Slot)
			defer clear(code)
			return api.SpareCode{Code: string(code)}, err
		}),
		handle(api.HoldCeremony, func(c *call, q api.CeremonyRequest) (domains.View, error) {
			return c.m.Domains.Run(c.ctx, c.caller(), q.Slot, q.Request)
		}),
	}
}
