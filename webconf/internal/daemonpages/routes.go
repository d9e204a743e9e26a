package daemonpages

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the search and the guides.
func Routes() []base.Route {
	return slices.Concat(guideRoutes(), []base.Route{
		base.Get("/search", fsm.MayView, searchPage),
	})
}
