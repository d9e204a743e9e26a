package nodecmd

import (
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// ClusterCommand returns "keyferry cluster". The table of commands adds the verbs of other features.
func ClusterCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Show and set the settings of the cluster; compare its nodes, recover from a lost majority"}
	c.AddCommand(clusterSettings(a), clusterSet(a), clusterCompare(a), clusterRejoin(a), clusterRecover(a), clusterLeave(a), clusterStay(a))
	for _, verb := range nodeVerbs(a) {
		// they were released here
		verb.Aliases = nil
		verb.Hidden = true
		c.AddCommand(verb)
	}
	return c
}
