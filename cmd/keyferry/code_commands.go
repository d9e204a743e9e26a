package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func (a *app) slotRotate() *cobra.Command {
	rotate := func(ctx context.Context, slot api.SlotRef) (slots.View, error) {
		return api.RotateCode.Call(ctx, a.client(), slot)
	}
	return a.forGenerated(rotate, "rotate-code", "rotate", "Replace the generated authentication code of a slot",
		`Replace the generated authentication code of a slot on this node. Nobody sees the old or the new one.
Applications that get the code from Keyferry get the new one; open sessions of others may break.
To do this regularly, use "slots schedule-rotation".`)
}

func (a *app) slotTry() *cobra.Command {
	var again bool
	try := func(ctx context.Context, slot api.SlotRef) (slots.View, error) {
		q := api.TryCodeRequest{SlotRef: slot, Again: again}
		if refused, _ := a.isRefused(ctx, slot.Slot); refused && !again { // if that is not known, the node says why
			question := fmt.Sprintf("The token of slot %s refuses the stored authentication code. Another attempt can lock it if the code is wrong. "+
				"Try once more?", slot.Slot)
			if err := a.agree(question, "--again"); err != nil {
				return slots.View{}, err
			}
			q.Again = true
		}
		return api.TryCode.Call(ctx, a.client(), q)
	}
	c := a.forGenerated(try, "check-code", "try", "Check that a token accepts the stored authentication code",
		`Check that a token accepts the authentication code that this node stores. The node logs in once, as
after a restart, so you find out before the next restart whether another program has changed the
code. The node also does this automatically once a day.

A refused code is tried again only if you confirm it, because that can use up one of the token's
attempts. Do so if the token was locked, as a TPM can be after power cuts. If the code was changed,
give the node the current one with "slots mode SLOT generated"; the node then replaces it.`)
	c.Flags().BoolVar(&again, "again", false, "try a refused code once more without asking")
	return c
}

func (a *app) slotRestoreCode() *cobra.Command {
	var place string
	c := &cobra.Command{
		Use:   "restore-code SLOT FILE",
		Short: "Take the authentication code of a slot from a backup of this node",
		Long: `Take the authentication code of a slot from a backup of this node, with the recovery code. Use it if the
node has returned to a snapshot and its HSM has not. Choose the last backup that the node created
while the slot still worked. Its code is tried once, and stored if the token accepts it.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			from, err := locateBackup(args[1], place)
			if err != nil {
				return err
			}
			defer from.close()
			code, err := a.secrets("Recovery code")
			if err != nil {
				return err
			}
			defer clear(code[0])
			return a.showSlot(api.RestoreCode.Call(c.Context(), a.client(), from.form(code[0], args[:1])))
		},
	}
	c.Flags().StringVar(&place, "from", "", "use a backup in the `destination` with this name; \"keyferry backup list\" shows them")
	return c
}

// isRefused tells whether the token of a slot of this node refuses the stored code.
func (a *app) isRefused(ctx context.Context, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	return slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == label && v.CodeRefused }), err
}

// isKept reports whether this node stores the code that people have.
func (a *app) isKept(ctx context.Context, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	return slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == label && v.Kept }), err
}

// forGenerated is a command about one generated slot of this node, or all of them.
func (a *app) forGenerated(act func(context.Context, api.SlotRef) (slots.View, error), verb, released, short, long string) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:     verb + " [SLOT]",
		Aliases: []string{released},
		Short:   short,
		Long:    long,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if all == (len(args) == 1) {
				return usageError("name one slot, or use --all for all generated slots of this node")
			}
			one := func(label string) (slots.View, error) {
				return act(c.Context(), api.SlotRef{Slot: label})
			}
			if !all {
				return a.showSlot(one(args[0]))
			}
			list, err := api.ListSlots.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			done := []slots.View{}
			var failed []error
			for _, v := range list.Here {
				if v.Mode != cluster.Generated {
					continue
				}
				if v, err = one(v.Label); err != nil {
					failed = append(failed, err)
					continue
				}
				done = append(done, v)
			}
			failed = append(failed, a.print(done, func(row func(...any)) {
				row("SLOT", "STATE", "CODE SET")
				for _, v := range done {
					row(v.Label, slotStateWord(v.State), ago(v.CodeSince))
				}
			}))
			return errors.Join(failed...)
		},
	}
	c.Flags().BoolVar(&all, "all", false, "all generated slots of the node")
	return a.onTokens(c)
}

func (a *app) slotRotation() *cobra.Command {
	var days int
	c := &cobra.Command{
		Use:     "schedule-rotation SLOT --days N",
		Aliases: []string{"rotation"},
		Short:   "Replace the generated authentication codes of a slot regularly, on all nodes",
		Long: `Replace the generated authentication codes of a slot automatically, on all nodes, at least every N days
(0: never). Each node does it at a different time, up to a tenth of N early but no more than a day,
so that applications do not all restart together. Changes wait while the slot is closed or a
package is created or imported.`,
		Args: cobra.ExactArgs(1),
		RunE: call(a, api.SetRotation, fromArgs(func(args []string) api.SetRotationRequest {
			return api.SetRotationRequest{SlotRef: slotRef(args), Days: days}
		}), func(r api.SetRotationResponse, row func(...any)) {
			row("Slot", r.Slot)
			row("New authentication codes", map[bool]string{true: "only on demand", false: fmt.Sprintf("every %d days", r.RotateEvery)}[r.RotateEvery == 0])
		}),
	}
	c.Flags().IntVar(&days, "days", 0, "maximum age of a code in `days`; 0: no limit")
	c.MarkFlagRequired("days")
	return c
}
