package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func nodeRemove(a *base.App) *cobra.Command {
	var stolen, yes bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove another node from the cluster",
		Long: `Remove another node from the cluster. It loses its vote, gets no more keys or changes, and people
can change nothing on it. Its HSM is not changed, and keeps its keys. If the node has the only owner
key, no node can join until you run "keyferry identity replace-owner".

If a key would have no copy and no backup, the command is refused in a script, even with --yes. To
go on, repeat the command with --accept-loss and the ID from the refusal.

To bring the node back, run "keyferry cluster leave" on it, restart its daemon, and let it join
again.

If custodians share authentication codes of the node's tokens, nobody can activate those tokens any
more, unless the node joins again with its data. A script needs --accept-loss for that too.

Use --stolen if the node is compromised. Its identity keys and tokens can never join again. Packages
from it and for it, and all open invitations, are withdrawn. All API tokens are revoked. All client
secrets and enrollment codes end. "keyferry nodes stolen" lists the keys that it had, until you have
dealt with them. --stolen cannot be undone, and removes the node even if keys are lost with it. It
also works for a node that a forced recovery has left behind.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.RemoveNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, Stolen: stolen}
			if stolen {
				a.RequireAnswer(yes)
			}

			_, err := api.RemoveNode.Call(c.Context(), a.Client(), q)
			return a.Say(err, "The node "+args[0]+" is removed.")
		},
	}
	c.Flags().BoolVar(&stolen, "stolen", false, "the node is compromised")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
