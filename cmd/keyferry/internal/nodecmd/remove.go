package nodecmd

import (
	"cmp"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func nodeRemove(a *base.App) *cobra.Command {
	var giveUp, stolen, yes bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove another node from the cluster",
		Long: `Remove another node from the cluster. It loses its vote, gets no more keys or changes, and
people can change nothing on it. Its HSM is not changed. Keys that only it has are then missing
in the cluster: see "keyferry nodes losses NODE". If it has the only owner key, no node can
join any more.

To bring the node back, run "keyferry cluster leave" on it, restart its daemon, and let it join
again.

If custodians share authentication codes of its tokens, first end shared mode there. --give-up removes the node
anyway: unless the node joins again with its data, nobody can activate those tokens, and their keys are lost.

Use --stolen if the node is compromised. Its identity keys and tokens can never join again.
Packages from it and for it, and all open invitations, are withdrawn. All API tokens are revoked.
All client secrets and enrollment codes end.
"keyferry nodes stolen" lists the keys that it had, until you have dealt with them. This cannot be undone.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			shown, loses := showLosses(c.Context(), a, args[0])
			question := args[0] + " will be declared stolen. Its HSM can never join again. All API tokens, client secrets and enrollment codes end at once."
			if !stolen {
				a.Loss, question = cmp.Or(a.Loss, shown), "Remove "+args[0]+" anyway?"
			}
			if err := a.Confirm(yes || !stolen && !(loses && a.IsTerminal()), question); err != nil {
				return err
			}
			_, err := api.RemoveNode.Call(c.Context(), a.Client(), api.RemoveNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, Stolen: stolen, GiveUp: giveUp})
			return a.Say(base.SuggestFlag(err, "give_up", "--give-up"), "The node "+args[0]+" is removed.")
		},
	}
	c.Flags().BoolVar(&giveUp, "give-up", false, "also remove it if custodians share authentication codes of its tokens: the keys in them are lost")
	c.Flags().BoolVar(&stolen, "stolen", false, "the node is compromised")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
