package nodecmd

import (
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// ClusterCommand returns "keyferry cluster". Package main adds the verbs of other features, such as "restore".
func ClusterCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Show and set the settings of the cluster; compare its nodes, recover from a lost majority"}
	c.AddCommand(clusterSettings(a), clusterCompare(a), clusterRejoin(a), clusterRecover(a), clusterLeave(a), clusterStay(a))
	return c
}
