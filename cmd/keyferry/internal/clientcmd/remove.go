package clientcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func signingRevoke(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:     "remove CLIENT",
		Aliases: []string{"revoke"},
		Short:   "Revoke a client on all nodes, and remove it",
		Args:    cobra.ExactArgs(1),
		RunE:    a.Saying("The client {} is revoked and removed.", base.Call(a, api.RevokeSigningClient, base.FromArgs(signingClientRef), nil)),
	}
}
