package hsmpages

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of HSMs and their modules.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/hsm", cluster.MayView, hsmPage).Forwardable(),
		base.Post("/hsm/reload", cluster.MayManageSlots, reloadModule).Forwardable(),

		base.Get("/hsm/modules", cluster.MayView, modulesPage).Forwardable(),
		base.Get("/hsm/new-module", cluster.MayManageSlots, newModulePage).Forwardable(),
		base.Post("/hsm/new-module", cluster.MayManageSlots, registerModule).Forwardable(),
		base.Get("/hsm/modules/:module", cluster.MayManageSlots, modulePage).Forwardable(),
		base.Post("/hsm/modules/:module", cluster.MayManageSlots, changeModule).Forwardable(),
		base.Post("/hsm/modules/:module/remove", cluster.MayManageSlots, removeModule).Forwardable(),
	}
}
