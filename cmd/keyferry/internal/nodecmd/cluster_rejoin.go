package nodecmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func clusterRejoin(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "rejoin",
		Short: "Replace this node's data with that of the other nodes, if it differs",
		Long: `Give up this node's data of the cluster, if it differs from that of other nodes. The command first
shows the changes and keys that the other nodes lack. The node saves its audit log in a signed file,
and takes the data of the others when its daemon restarts.

The node's tokens stay as they are, and their keys are then copied as usual. The other changes that
it gives up, such as the removal of an account, are lost until you repeat them. If you give up the
data of several nodes, run this on all of them before you restart any. More in
docs/guides/recover-a-cluster.md.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			found, err := api.CompareNodes.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			if s := found.Split; s != nil {
				if err := a.PrintTable(func(row func(...any)) { splitRows(s, row) }); err != nil {
					return err
				}
				a.RequireAnswer(yes)
			} else if !yes {
				return errors.New("nothing was done: no node that is online has applied other changes than this one")
			}
			done, err := api.RejoinCluster.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			a.Result = done
			fmt.Fprintf(a.Out, "\nThe audit log of this node is saved in %s. Keep it with your audit records.\n", done.AuditFile)
			if len(done.Pending) > 0 {
				fmt.Fprintf(a.Out, "Do not restart the daemon yet. First run this command on %s.\n", words.And(done.Pending))
				return nil
			}
			fmt.Fprintln(a.Out, "Now restart the daemon on each node that has given up its data. Then repeat the changes that are still needed.")
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
