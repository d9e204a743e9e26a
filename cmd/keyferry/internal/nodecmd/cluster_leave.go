package nodecmd

import (
	"fmt"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func clusterLeave(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "leave",
		Short: "Prepare a node that was removed or left behind to join again, with its slots",
		Long: `Prepare this node, which was removed from its cluster or left behind, to join again. It forgets
the cluster at its next start, but keeps its tokens and their authentication codes. Then restart its daemon and
join with a new invitation: "keyferry join".`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := api.LeaveCluster.Call(c.Context(), a.Client(), api.None{}); err != nil {
				return err
			}
			fmt.Fprintln(a.Out, "Now restart the daemon. Then the node can join with an invitation.")
			return nil
		},
	}
}

func clusterStay(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "stay",
		Short: "Continue with the nodes that were left behind, if the wrong node was forced to continue",
		Long: `Use this if the wrong node was forced to continue without the others. Run it on each node that
was left behind: they then continue together. Remove the node that was forced, with "keyferry
nodes remove". What was changed there since then is lost.`,
		Args: cobra.NoArgs,
		RunE: a.Saying("This node continues with the nodes that were left behind.", base.Call(a, api.StayInCluster, nil, nil)),
	}
}
