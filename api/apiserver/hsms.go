package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

func hsmRoutes() []route {
	return []route{
		handle(api.ListHSMs, listHSMs),
		handle(api.ListLocalHSMs, listLocalHSMs),
		handle(api.ListModules, listModules),
		handle(api.RegisterModule, registerModule),
		handle(api.ChangeModule, changeModule),
		handle(api.RemoveModule, removeModule),
	}
}

func listHSMs(c *call, q api.ListHSMsRequest) (hsms.Overview, error) {
	return c.m.HSMs.ListFor(c.ctx, c.actor, q.Refresh), nil
}

func listLocalHSMs(c *call, _ api.None) ([]modules.View, error) {
	return orEmpty(c.m.Overview(c.ctx)), nil
}

func listModules(c *call, _ api.None) (api.ListModulesResponse, error) {
	return api.ListModulesResponse{Modules: c.m.Modules.Entries(), Libraries: orEmpty(c.m.Node().Libraries())}, nil
}

func registerModule(c *call, q modules.NewEntry) (modules.Entry, error) {
	c.extendDeadline(httpserve.ModuleTimeout)
	return c.m.Modules.Register(c.ctx, c.caller(), q)
}

func changeModule(c *call, q api.ChangeModuleRequest) (modules.Entry, error) {
	c.extendDeadline(httpserve.ModuleTimeout)
	return c.m.Modules.Change(c.ctx, c.caller(), q.Module, q.Changes)
}

func removeModule(c *call, q api.ModuleRef) (api.None, error) {
	return api.None{}, c.m.Modules.Remove(c.ctx, c.caller(), q.Module)
}
