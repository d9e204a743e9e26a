package daemonpages

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the search and the guides.
func Routes() []base.Route {
	return slices.Concat(guideRoutes(), []base.Route{
		base.Get("/search", model.MayView, searchPage),
	})
}
