package clientcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func signingClose(a *base.App) *cobra.Command {
	var q api.CloseSigningClientRequest
	c := &cobra.Command{
		Use:        "close CLIENT [--reason TEXT]",
		SuggestFor: []string{"suspend", "stop", "disable"},
		Short:      "Stop a client from using keys, until it is opened again",
		Long: `Stop a client from using keys. This needs no approval, and withdraws the requests to open it. The client
keeps its credential, and its running programs work again when it is opened.

Closing needs a majority of the nodes. The command names the nodes that have not confirmed the
closing. A node that is cut off serves the client until that node is back.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Name = args[0]
			closed, err := api.CloseSigningClient.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}

			a.Result = closed
			if len(closed.Unconfirmed) == 0 {
				return a.Say(nil, "The client "+q.Name+" is closed on all nodes.")
			}
			a.Say(nil, "The client "+q.Name+" is closed, but not on all nodes yet.")
			return a.Found(c, "%s", words.Unconfirmed(closed.Unconfirmed))
		},
	}

	c.Flags().StringVar(&q.Reason, "reason", "", "`text` for the audit log")
	return base.AddCheckFlag(c, "a node has not confirmed the closing")
}
