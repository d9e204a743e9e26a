package forwardpages

import (
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the pages of other nodes, and of the results of forms for several nodes.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/on/:node/*", fsm.MayView, relay),
		base.Post("/on/:node/*", fsm.MayView, relay).Limit(base.MaxBackup),
		base.Get("/results/:id", fsm.MayView, resultsPage),
	}
}
