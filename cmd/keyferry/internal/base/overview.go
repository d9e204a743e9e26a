package base

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/status/figures"
)

// Overview returns the figures of the cluster, as the node words them for its overview. It returns nil if the daemon is too old to do so,
// and after a warning if the call fails.
func (a *App) Overview(ctx context.Context) *figures.Lines {
	lines, err := api.GetOverview.Call(ctx, a.Client(), api.None{})
	if err == nil {
		return &lines
	}
	if api.CodeOf(err) != api.NotFound {
		a.Note("Warning: the figures of the cluster cannot be read: " + err.Error())
	}
	return nil
}
