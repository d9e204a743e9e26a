package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/spf13/cobra"
)

// restartWait is how long a node may take to start as a new one.
const restartWait = time.Minute

func clusterLeave(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "leave",
		Short: "Prepare a removed node to join again, or undo a cluster that was created by mistake",
		Long: `Prepare this node, which was removed from its cluster or left behind, to join again. It forgets the
cluster at its next start, but keeps its tokens and their authentication codes. After this command,
restart the daemon, and run "keyferry join" with a new invitation.

A key that is only in escrow may be lost, unless another node confirms that the cluster has that
copy too. In a script, the command is then refused. To go on, repeat it with --accept-loss and the
ID from the refusal.

The only node of a cluster without keys can leave it too, for example after "keyferry init" by
mistake. Its slots must be active, so that the node can check that their tokens are empty. The
cluster ends, and the node starts as a new one, which can restore, join or create a cluster. No
token is deleted.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.Client().Check(api.LeaveCluster.Operation); err != nil {
				return err
			}

			status, err := api.GetStatus.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}

			alone := len(status.Nodes) == 1 && status.Removed.IsZero()
			if alone && a.IsTerminal() {
				a.RequireAnswer(yes)
			}

			if _, err := api.LeaveCluster.Call(c.Context(), a.Client(), api.None{}); err != nil {
				return err
			}
			if alone {
				return awaitNewNode(c.Context(), a, status)
			}
			fmt.Fprintln(a.Out, "Now restart the daemon. Then the node can join with an invitation.")
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

// awaitNewNode waits until the node that has left its cluster has started again, and says what to do next.
func awaitNewNode(ctx context.Context, a *base.App, before api.Status) error {
	fmt.Fprintf(a.Out, "%s has left cluster %q, whose data is set aside in the data directory.\n", before.Node, before.Cluster.Name)
	if before.Slots.Total > 0 {
		fmt.Fprintln(a.Out, "The empty tokens of its slots stay in the HSM.")
		fmt.Fprintln(a.Out, "If a token was in generated mode, this node uses it again when you create a slot with the old slot's label.")
		fmt.Fprintln(a.Out, "Delete the other tokens with the tool of the HSM if you need their labels.")
	}

	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	for retry.Sleep(ctx, 100*time.Millisecond) == nil {
		now, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
		if err != nil || now.Member {
			continue
		}
		if now.Sealing.Sealed != "" {
			fmt.Fprintln(a.Out, `The node is sealed. Run "keyferry unseal" first.`)
		}
		fmt.Fprintln(a.Out, `Now run "keyferry cluster restore", "keyferry join" or "keyferry init". To use a browser, run "keyferry setup-code".`)
		return nil
	}
	return errors.New("the node has left its cluster, but has not started again: read the log of its daemon, and restart it")
}

func clusterStay(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "stay",
		Short: "Continue with the nodes that were left behind, if the wrong node was forced to continue",
		Long: `Use this if the wrong node was forced to continue without the others. Run it on each node that was
left behind: they then continue together. Then remove the node that was forced, with "keyferry nodes
remove". The changes that were made on that node after the forced recovery are lost.`,
		Args: cobra.NoArgs,
		RunE: a.Saying("This node continues with the nodes that were left behind.", base.Call(a, api.StayInCluster, nil, nil)),
	}
}
