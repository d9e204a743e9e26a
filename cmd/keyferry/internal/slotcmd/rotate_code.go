package slotcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotRotate(a *base.App) *cobra.Command {
	rotate := func(ctx context.Context, slot api.SlotRef) (slots.View, error) {
		return api.RotateCode.Call(ctx, a.Client(), slot)
	}

	var all bool
	var days int
	c := &cobra.Command{
		Use:   "rotate-code [SLOT]",
		Short: "Replace the generated authentication code of a slot, now or regularly",
		Long: `Replace the generated authentication code of a slot on this node. Nobody sees the old or the new one.
Applications that get the code from Keyferry get the new one; open sessions of others may break.

  keyferry slots rotate-code SLOT --days N

Replace the generated authentication codes of a slot automatically, on all nodes, at least every N days
(0: never). Each node does it at a different time, up to a tenth of N early but no more than a day,
so that applications do not all restart together. Changes wait while the slot is closed or a
package is created or imported.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if !c.Flags().Changed("days") {
				return forGenerated(c.Context(), a, args, all, rotate, "replaced")
			}
			if len(args) == 0 {
				return base.UsageError("--days needs the name of a slot")
			}
			return scheduleRotation(c.Context(), a, api.SetRotationRequest{SlotRef: base.SlotRef(args), Days: days})
		},
	}

	c.Flags().BoolVar(&all, "all", false, allGeneratedUsage)
	c.Flags().IntVar(&days, "days", 0, "maximum age of a code in `days`; 0: no limit")
	onTokens(a, c)
	c.MarkFlagsMutuallyExclusive("days", "all")
	c.MarkFlagsMutuallyExclusive("days", "node")
	return c
}

func scheduleRotation(ctx context.Context, a *base.App, q api.SetRotationRequest) error {
	r, err := api.SetRotation.Call(ctx, a.Client(), q)
	return a.Show(r, err, func(row func(...any)) {
		when := fmt.Sprintf("every %d days", r.RotateEvery)
		if r.RotateEvery == 0 {
			when = "only on demand"
		}

		row("Slot", r.Slot)
		row("New authentication codes", when)
	})
}

// isRefused tells whether the token of a slot of this node refuses the stored code.
func isRefused(ctx context.Context, a *base.App, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	return slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == label && v.CodeRefused }), err
}

// isKept reports whether this node stores the code that people have.
func isKept(ctx context.Context, a *base.App, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	return slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == label && v.Kept }), err
}

const allGeneratedUsage = "all generated slots of the node"

// A codeAction does something with the generated code of a slot on this node.
type codeAction func(context.Context, api.SlotRef) (slots.View, error)

// forGenerated acts on the slot that args name, or on all generated slots of this node. done says what has become of the code.
func forGenerated(ctx context.Context, a *base.App, args []string, all bool, act codeAction, done string) error {
	if all == (len(args) == 1) {
		return base.UsageError("name one slot, or use --all for all generated slots of this node")
	}
	if !all {
		view, err := act(ctx, base.SlotRef(args))
		return showCode(a, view, err, done)
	}

	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	handled := []slots.View{}
	var failed []error
	for _, v := range list.Here {
		if v.Mode != model.Generated {
			continue
		}
		if v, err = act(ctx, api.SlotRef{Slot: v.Label}); err != nil {
			failed = append(failed, err)
			continue
		}
		handled = append(handled, v)
	}

	failed = append(failed, a.Print(handled, func(row func(...any)) {
		row("SLOT", "STATE", "CODE SET", base.IfEmpty("No slot was checked or changed."))
		for _, v := range handled {
			row(v.Label, base.SlotStateWord(v.State), base.Ago(v.CodeSince))
		}
	}))
	return errors.Join(failed...)
}
