package forwardpages

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the pages of other nodes, and of the results of forms for several nodes.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/on/:node/*", cluster.MayView, relay),
		base.Post("/on/:node/*", cluster.MayView, relay).Limit(base.MaxBackup),
		base.Get("/results/:id", cluster.MayView, resultsPage),
	}
}
