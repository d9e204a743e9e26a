package base

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/status/figures"
)

// Overview returns the figures of the cluster, as the node words them for its overview. If the call fails, it warns and returns nil.
func (a *App) Overview(ctx context.Context) *figures.Lines {
	lines, err := api.GetOverview.Call(ctx, a.Client(), api.None{})
	if err != nil {
		a.Note("Warning: the figures of the cluster cannot be read: " + err.Error())
		return nil
	}
	return &lines
}
