package backupcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/spf13/cobra"
)

func escrowRecover(a *base.App) *cobra.Command {
	var r escrow.Recovery
	c := &cobra.Command{
		Use:   "recover KEY",
		Short: "Recover a key from escrow",
		Long: `Recover a key from escrow to a slot of this node. Others must approve it first: the policy "escrow.recover"
says how many. Run the command once to ask for the approval, and again when it is there.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			r.Key = args[0]
			return recoverFromEscrow(c.Context(), a, r, r.Key)
		},
	}

	c.Flags().StringVar(&r.Slot, "slot", "", "`slot` of this node (default: where the key was)")
	return c
}

// recoverFromEscrow recovers a key, or requests the approval for that. name is what the user calls the key.
func recoverFromEscrow(ctx context.Context, a *base.App, r escrow.Recovery, name string) error {
	cl := a.Client()
	before, err := slotsByObject(ctx, cl)
	if err != nil {
		return err
	}

	job, err := api.RecoverEscrowedKey.Call(ctx, cl, r)
	if err != nil {
		return err
	}

	after, err := slotsByObject(ctx, cl)
	if err != nil {
		return err
	}

	a.Note(explain.TakesOver(before[job.Object], after[job.Object]))
	done, err := a.WaitForJob(ctx, cl, job.Job)
	if err != nil {
		return err
	}

	a.Result = done
	_, err = fmt.Fprintf(a.Out, "The key %s has been recovered.\n", base.Printable(name))
	return err
}

// slotsByObject returns the slots of the cluster, indexed by the object names that jobs use.
func slotsByObject(ctx context.Context, cl *api.Client) (map[string]fsm.Slot, error) {
	list, err := api.ListSlots.Call(ctx, cl, api.None{})
	slots := map[string]fsm.Slot{}
	for _, s := range list.Slots {
		slots["slot/"+s.Label] = s
	}
	return slots, err
}
