package slotcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/spf13/cobra"
)

func slotActivate(a *base.App) *cobra.Command {
	var nodes string
	var tryAll bool
	c := &cobra.Command{
		Use:   "activate SLOT",
		Short: "Activate a manual slot with its authentication code",
		Long: `Activate a manual slot with its authentication code, on this node or with --node on others. The code
is sent to those nodes encrypted, and tried on one closed token after the other. If a token refuses the code,
the remaining tokens are not tried, unless you add --try-all.
If one of the nodes is offline, the command still activates the slot on the others, and then fails.
Without --node, the slot of a root CA is activated on all nodes where it is closed.

Slots that custodians share are activated with "keyferry slots contribute".`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			code, err := promptCurrentCode(c.Context(), a, "Authentication code", args[0])
			if err != nil {
				return err
			}
			if nodes != "" {
				return activate(c.Context(), a, api.ActivateSlotsRequest{Codes: []api.SlotCode{{Slot: args[0], Code: code}}, Nodes: nodeList(nodes), TryAll: tryAll})
			}
			view, err := api.ActivateSlot.Call(c.Context(), a.Client(), api.CodeRequest{SlotRef: base.SlotRef(args), Code: code})
			return showSlot(a, view, err)
		},
	}
	c.Flags().StringVar(&nodes, "node", "", "`nodes` on which to activate it: all, or names separated by commas (default: this node)")
	c.Flags().BoolVar(&tryAll, "try-all", false, "with --node: continue after a token has refused the code; a wrong one uses up an attempt on each")
	return c
}

// activate has the daemon activate slots, waits for the end, and shows what became of each.
func activate(ctx context.Context, a *base.App, q api.ActivateSlotsRequest) error {
	c := a.Client()
	started, err := api.ActivateSlots.Call(ctx, c, q)
	job := started.Job
	for err == nil && job.State == acts.JobRunning {
		job, err = api.GetJob.Call(ctx, c, api.GetJobRequest{ID: job.ID, Wait: 30})
	}
	if err != nil {
		return err
	}
	err = a.Print(job.Openings, func(row func(...any)) {
		row("SLOT", "NODE", "RESULT", "")
		for _, o := range job.Openings {
			row(o.Slot, o.Node, strings.Replace(o.Result, acts.Opened, "activated", 1), o.Detail)
		}
	})
	if err != nil || job.State == acts.JobDone {
		return err
	}
	if failed := slices.DeleteFunc(slices.Clone(job.Openings), acts.Opening.OK); len(q.Codes) > 0 && len(failed) > 0 {
		return fmt.Errorf("%s. To repeat it, use --node %s", job.Error, strings.Join(base.Each(failed, func(o acts.Opening) string { return o.Node }), ","))
	}
	return errors.New(job.Error)
}
