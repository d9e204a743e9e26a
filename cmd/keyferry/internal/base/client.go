package base

import (
	"cmp"
	"errors"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/spf13/cobra"
)

// Client returns the client for the chosen node. Its calls show their consequences first, and ask before they accept a loss.
func (a *App) Client() *api.Client {
	if a.Node == nil {
		return nil
	}
	return a.Node.Reviewing(a.reviewCall).Accepting(a.Loss, func(e *api.Error) error {
		if err := a.Agree(Printable(e.Message)+".", "--accept-loss "+e.Loss); err != nil {
			return &api.Error{Code: e.Code, Message: err.Error(), Loss: e.Loss}
		}
		return nil
	})
}

// SocketOf returns the socket for a command that reads the daemon's configuration: the one that was asked for, or else that of cfg.
func (a *App) SocketOf(c *cobra.Command, cfg config.File) (string, error) {
	switch {
	case a.remote.url != "":
		return "", errors.New("this command reads the files of a node: run it on the node, without --url and KEYFERRY_URL")
	case c.Flags().Changed("socket") || a.Socket != config.DefaultSocket:
		return a.Socket, nil
	}
	return cmp.Or(cfg.Socket, a.Socket), nil
}
