package forwardpages

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the pages of other nodes, and of the results of forms for several nodes.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/on/:node/*", model.MayView, relay),
		base.Post("/on/:node/*", model.MayView, relay).Limit(base.MaxBackup),
		base.Get("/results/:id", model.MayView, resultsPage),
	}
}
