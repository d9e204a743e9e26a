package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func nodeVote(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "vote NODE on|off",
		Short: "Allow or deny a node a vote",
		Long: `Allow or deny a node a vote. Each change to the cluster needs more than half of the votes. The
cluster assigns 1, 2, 3 or 5 votes automatically. A node that is offline for ten minutes loses its
vote if another can take it.

Remove the vote of a node if the cluster should not wait for it: a distant node, or one of two
nodes before you switch it off, so that the other can continue alone. The node keeps its keys,
and people can work on it.`,
		Args: cobra.ExactArgs(2),
		RunE: a.Saying("The setting for the vote of {} is saved.",
			base.Call(a, api.SetVote, func(_ *cobra.Command, args []string) (q api.SetVoteRequest, err error) {
				may, known := map[string]bool{"on": true, "off": false}[args[1]]
				if !known {
					return q, base.UsageError("the vote must be on or off, not %q", args[1])
				}
				return api.SetVoteRequest{NodeRef: api.NodeRef{Node: args[0]}, May: &may}, nil
			}, nil)),
	}
}
