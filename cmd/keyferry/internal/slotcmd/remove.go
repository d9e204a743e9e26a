package slotcmd

import (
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

func slotRemove(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "remove SLOT",
		Short: "Remove a slot from this node; its token stays in the HSM",
		Long: `Remove a slot from this node. Its token stays in the HSM with its keys. To get the token back, create
the slot again on this node, which keeps a generated authentication code for that purpose. A token in shared
mode cannot be added again, because nobody has its code: to keep using its keys, change its mode first.
The cluster remembers the protections of the token and the slot, such as the security level and the
allowed purposes, until a security officer runs "keyferry slots forget".

If the removal affects an application, a script needs --yes. If it takes the last copy of a key, a script is refused,
and must repeat the command with --accept-loss and the ID from the refusal. Copies on offline nodes do not count.
For several nodes, one ID covers all, and is checked before the first of them removes the slot.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			a.ConfirmByReview()
			l, err := api.RemoveSlot.Call(c.Context(), a.Client(), api.RemoveSlotRequest{SlotRef: base.SlotRef(args), Confirm: yes})
			return a.Show(l, err, func(row func(...any)) {
				row("Slot", l.Slot+" was removed from "+l.Node)
				row("Token", tokenLeft(l))
				row("", l.WayBack())
				if memory := l.Memory(); memory != "" {
					row("", memory)
				}
				for _, s := range l.Fallbacks() {
					row("", s+".")
				}
			})
		},
	}

	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation, unless a key would be lost")
	return a.NodeFlag(c, true, func(ctx context.Context, slot string, nodes []string) error {
		if a.IsReviewed() {
			return nil
		}
		return confirmRemovals(ctx, a, slot, nodes, yes)
	})
}

// tokenLeft says what becomes of the token. The number of its keys is only known if the node has listed them, and the token
// may have been deleted since.
func tokenLeft(l slots.RemovalPreview) string {
	if !l.Listed {
		return fmt.Sprintf("%s in module %s was not changed. It is not known which keys are on it.", l.Serial, l.Module)
	}
	return fmt.Sprintf("%s in module %s was not changed. It was last seen with %s.", l.Serial, l.Module, base.Count(l.Keys, "key"))
}

// confirmRemovals refuses a script before the first of several nodes removes a slot. Otherwise only the last node would refuse, because
// until then another one has the keys.
func confirmRemovals(ctx context.Context, a *base.App, slot string, nodes []string, yes bool) error {
	list, err := api.GetSlotLosses.Call(ctx, a.Client(), api.SlotLossesRequest{SlotRef: api.SlotRef{Slot: slot}, Nodes: strings.Join(nodes, ",")})
	if yes && !slices.ContainsFunc(list, slots.RemovalPreview.MayLoseKeys) {
		return err
	}
	if refusal := slots.Unconfirmed(list...); refusal != nil {
		return a.ConfirmLoss(base.Printable(refusal.Error())+".", model.LossID(refusal))
	}
	return err
}
