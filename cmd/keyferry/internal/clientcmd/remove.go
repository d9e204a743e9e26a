package clientcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func signingRevoke(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "remove CLIENT",
		Aliases: []string{"revoke"},
		Short:   "Revoke a client on all nodes, and remove it",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			revoked, err := api.RevokeSigningClient.Call(c.Context(), a.Client(), api.SigningClientRef{Name: args[0]})
			if err != nil {
				return err
			}

			a.Result = revoked
			if len(revoked.Unconfirmed) == 0 {
				return a.Say(nil, "The client "+args[0]+" is revoked and removed.")
			}
			a.Say(nil, "The client "+args[0]+" is revoked, but not on all nodes yet.")
			return a.Found(c, "%s", words.Unconfirmed(revoked.Unconfirmed))
		},
	}
	return base.AddCheckFlag(c, "a node has not confirmed the revocation")
}
