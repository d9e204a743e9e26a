package hsmpages

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of HSMs and their modules.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/hsm", model.MayView, hsmPage).Forwardable(),
		base.Post("/hsm/reload", model.MayManageSlots, reloadModule).Forwardable(),

		base.Get("/hsm/modules", model.MayView, modulesPage).Forwardable(),
		base.Get("/hsm/new-module", model.MayManageSlots, newModulePage).Forwardable(),
		base.Post("/hsm/new-module", model.MayManageSlots, registerModule).Forwardable(),
		base.Get("/hsm/modules/:module", model.MayManageSlots, modulePage).Forwardable(),
		base.Post("/hsm/modules/:module", model.MayManageSlots, changeModule).Forwardable(),
		base.Post("/hsm/modules/:module/remove", model.MayManageSlots, removeModule).Forwardable(),
	}
}
