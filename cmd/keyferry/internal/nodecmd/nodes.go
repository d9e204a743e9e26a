package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// NodesCommand returns "keyferry nodes".
func NodesCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "nodes",
		Short: "List the nodes of the cluster; show, invite, replace and remove them",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := a.MemberStatus(c.Context())
			return a.Show(s.Nodes, err, func(row func(...any)) {
				row("NODE", "STATE", "VOTE", "VERSION", "WEBCONF")
				for _, n := range s.Nodes {
					row(n.Name, base.NodeState(n), voteWord(s, n), n.Version, n.WebConf)
				}
			})
		},
	}

	c.AddCommand(nodeShow(a), nodeInvite(a), nodeRemove(a), nodeReplace(a), nodeVote(a), nodeLocate(a), nodeStolen(a))
	return c
}

func voteWord(s api.Status, n api.NodeStatus) string {
	if n.Name == s.Leader {
		return "leader"
	}
	return base.YesNo(n.Voter)
}
