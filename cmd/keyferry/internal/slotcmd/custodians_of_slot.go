package slotcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func showCustody(a *base.App, v api.Custody, err error) error {
	return a.Show(v, err, func(row func(...any)) {
		row("Slot", v.Slot)
		if v.Generation == 0 {
			row("Custodians", "none")
			return
		}
		row("Custodians", fmt.Sprintf("%d of %s", v.Threshold, strings.Join(v.Holders, ", ")))
		if v.Threshold == len(v.Holders) {
			row("", "If one of them loses their passphrase or only card, the slot cannot be activated again, and its keys must come from a backup.")
		}
		if v.Cards {
			row("Smart cards", "required")
			row("Nodes that activate without them", cmp.Or(strings.Join(v.WithoutCards, ", "), "none"))
		}
		row("Able to take part", fmt.Sprintf("%d", v.Live))
		row("Generation", v.Generation)
		row("Nodes without the new authentication code", cmp.Or(strings.Join(v.Due, ", "), "none"))
		if v.Request != "" {
			row("Request", v.Request)
		}
	})
}

func slotCustody(a *base.App) *cobra.Command {
	var q api.SetCustodyRequest
	var withdraw, cards bool
	c := &cobra.Command{
		Use:   "custodians SLOT",
		Short: "Show or set the custodians of a slot",
		Long: `Show the custodians of a slot or, with --holders, set them: any --threshold of them together can
activate the slot, and fewer cannot. The slot gets a new authentication code, which is split among them.
Each token takes the new code as soon as enough custodians have taken part, with "keyferry
slots contribute" or under "Slots" in WebConf. If the slot has custodians already, enough of those must
take part, too. For a slot in manual or stored mode, enter the current code after this command, and
before the custodians take part: "keyferry slots prepare SLOT --node all".

If all of them are to be needed, give --threshold: one lost passphrase or card then closes the slot for good.

--cards requires a smart card of each custodian; then one custodian can be enough.
--replace keeps the code: the current custodians have to agree that these people replace them.
--withdraw cancels a new code that no token has taken yet.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case withdraw:
				state, err := api.WithdrawCustody.Call(c.Context(), a.Client(), base.SlotRef(args))
				return showCustody(a, state, err)
			case len(q.Holders) == 0:
				state, err := api.GetCustody.Call(c.Context(), a.Client(), base.SlotRef(args))
				return showCustody(a, state, err)
			}
			if q.SlotRef = base.SlotRef(args); c.Flags().Changed("cards") {
				q.Cards = &cards
			}
			if !c.Flags().Changed("threshold") { // the node decides
				q.Threshold = 0
			}
			state, err := api.SetCustody.Call(c.Context(), a.Client(), q)
			return showCustody(a, state, err)
		},
	}
	c.Flags().IntVar(&q.Threshold, "threshold", 2, "how `many` of them are needed; without it, a slot keeps a higher number")
	c.Flags().StringSliceVar(&q.Holders, "holders", nil, "`accounts` of the custodians, separated by commas")
	c.Flags().StringSliceVar(&q.Nodes, "node", nil, "only these `nodes` get the new code (default: all with the slot)")
	c.Flags().BoolVar(&cards, "cards", false, "require smart cards; a slot keeps this until --cards=false")
	c.Flags().BoolVar(&q.Replace, "replace", false, "keep the code, and ask the current custodians to agree")
	c.Flags().BoolVar(&withdraw, "withdraw", false, "cancel a new code that no token has taken yet")
	return c
}

// leaveShared asks the custodians of a slot to let it have a code of its own again.
func leaveShared(ctx context.Context, a *base.App, label, mode string) (err error) {
	q := api.LeaveCustodyRequest{SlotRef: api.SlotRef{Slot: label}, Mode: mode}
	if mode == model.Manual {
		if q.New, err = a.NewSecret("New authentication code"); err != nil {
			return err
		}
	}
	state, err := api.LeaveCustody.Call(ctx, a.Client(), q)
	return showCustody(a, state, err)
}

// isShared tells whether custodians hold the code of this node's token in a slot.
func isShared(ctx context.Context, a *base.App, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	return slices.ContainsFunc(list.Here, func(s slots.View) bool { return s.Label == label && s.Mode == model.Shared }), err
}
