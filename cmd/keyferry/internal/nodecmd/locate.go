package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func nodeLocate(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "locate NODE HOST:PORT",
		Short: "Tell this node the new address of another, after all nodes have moved",
		Long: `Tell this node the new address at which another node listens for nodes. That node must be running.
This needs no majority. After all nodes have moved, run it on one of them for each of the others.
They then find each other, and the cluster records all addresses.

A single node that moves is found automatically. More in docs/guides/recover-a-node.md.`,
		Args: cobra.ExactArgs(2),
		RunE: base.Call(a, api.LocateNode, func(_ *cobra.Command, args []string) (api.LocateNodeRequest, error) {
			return api.LocateNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, Address: args[1]}, nil
		}, func(_ api.None, row func(...any)) {
			row(`The node has answered at that address. Check the cluster with "keyferry status".`)
		}),
	}
}
