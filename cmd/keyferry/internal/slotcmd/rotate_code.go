package slotcmd

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotRotate(a *base.App) *cobra.Command {
	rotate := func(ctx context.Context, slot api.SlotRef) (slots.View, error) {
		return api.RotateCode.Call(ctx, a.Client(), slot)
	}
	return forGenerated(a, rotate, "rotate-code", "rotate", "replaced", "Replace the generated authentication code of a slot",
		`Replace the generated authentication code of a slot on this node. Nobody sees the old or the new one.
Applications that get the code from Keyferry get the new one; open sessions of others may break.`)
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

// forGenerated is a command about one generated slot of this node, or all of them. done says what has become of the code.
func forGenerated(a *base.App, act func(context.Context, api.SlotRef) (slots.View, error), verb, released, done, short, long string) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:     verb + " [SLOT]",
		Aliases: []string{released},
		Short:   short,
		Long:    long,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if all == (len(args) == 1) {
				return base.UsageError("name one slot, or use --all for all generated slots of this node")
			}
			one := func(label string) (slots.View, error) {
				return act(c.Context(), api.SlotRef{Slot: label})
			}
			if !all {
				view, err := one(args[0])
				return showCode(a, view, err, done)
			}
			list, err := api.ListSlots.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			handled := []slots.View{}
			var failed []error
			for _, v := range list.Here {
				if v.Mode != fsm.Generated {
					continue
				}
				if v, err = one(v.Label); err != nil {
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
		},
	}
	c.Flags().BoolVar(&all, "all", false, "all generated slots of the node")
	return onTokens(a, c)
}
