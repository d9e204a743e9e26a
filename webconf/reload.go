package webconf

import (
	"context"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
)

// A Reloader reads the configuration file of the daemon again.
type Reloader interface {
	Reload(context.Context, cluster.Actor) (node.Reloaded, error)
}

// apiReload also works on a node that is new or sealed.
func apiReload(c *call) (node.Reloaded, error) {
	if c.srv.reloader == nil {
		return node.Reloaded{}, acts.Refuse("this daemon has no configuration file")
	}
	return c.srv.reloader.Reload(c.Request().Context(), c.actor)
}
