package slotcmd

import (
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// onUsualNodes lets the node choose the default of --node for the request r.
func onUsualNodes(a *base.App, c *cobra.Command, r *slots.Request) *cobra.Command {
	c.Flag("node").Usage = "`nodes` that get the slot: all, or names separated by commas (default: all for a new slot, otherwise this node)"
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if _, known := presets.Named(r.For); !known && c.Flags().Changed("for") {
			return base.UsageError("--for must be one of %s", strings.Join(presets.Names(), ", "))
		}
		if len(args) == 0 || c.Flags().Changed("node") {
			return run(c, args)
		}

		q := api.PreviewSlotRequest{Label: args[0], Module: r.Module, Serial: r.Serial, For: r.For}
		preview, err := api.PreviewSlot.Call(c.Context(), a.Client(), q)
		if err != nil {
			return err
		}
		if len(preview.Nodes) < 2 {
			return run(c, args)
		}

		if err := c.Flags().Set("node", strings.Join(preview.Nodes, ",")); err != nil {
			return err
		}
		err = run(c, args)
		if results, ran := a.Result.([]base.NodeResult); ran {
			a.Result = ownResult(results)
		}
		return err
	}
	return c
}

// ownResult returns the result of this node, which is the first. So the JSON of a command without --node has the same form in each
// cluster, and in each run.
func ownResult(results []base.NodeResult) any {
	own, ensured := results[0].Result.(base.Ensured)
	if !ensured {
		return results[0].Result
	}

	for _, r := range results {
		other, _ := r.Result.(base.Ensured)
		own.Changed = own.Changed || other.Changed
	}
	return own
}
