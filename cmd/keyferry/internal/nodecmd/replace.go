package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func nodeReplace(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "replace NODE",
		Short: "Replace a broken node by a new machine with the same name",
		Long: `Replace a broken node: remove it from the cluster, and invite a new machine with the same name. If a
key would have no copy and no backup, the command is refused in a script, even with --yes. To go on,
repeat the command with --accept-loss and the ID from the refusal.

Then let the new machine join and create its slots. Keys are copied there as each slot
synchronizes them. If the broken node had the owner key, first run "keyferry identity replace-owner",
and invite the machine again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.ReplaceNodeRequest{NodeRef: api.NodeRef{Node: args[0]}}
			a.RequireAnswer(yes)

			made, err := api.ReplaceNode.Call(c.Context(), a.Client(), q)
			return showInvitation(a, made, err)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
