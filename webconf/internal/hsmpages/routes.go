package hsmpages

import (
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of HSMs and their modules.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/hsm", fsm.MayView, hsmPage).Forwardable(),
		base.Post("/hsm/reload", fsm.MayManageSlots, reloadModule).Forwardable(),

		base.Get("/hsm/modules", fsm.MayView, modulesPage).Forwardable(),
		base.Get("/hsm/new-module", fsm.MayManageSlots, newModulePage).Forwardable(),
		base.Post("/hsm/new-module", fsm.MayManageSlots, registerModule).Forwardable(),
		base.Get("/hsm/modules/:module", fsm.MayManageSlots, modulePage).Forwardable(),
		base.Post("/hsm/modules/:module", fsm.MayManageSlots, changeModule).Forwardable(),
		base.Post("/hsm/modules/:module/remove", fsm.MayManageSlots, removeModule).Forwardable(),
	}
}
