package slotcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotRemove(a *base.App) *cobra.Command {
	var yes bool
	agreed := map[string]bool{} // the nodes for which the user has seen what is lost, before the first removal
	c := &cobra.Command{
		Use:   "remove SLOT",
		Short: "Remove a slot from this node; its token stays in the HSM",
		Long: `Remove a slot from this node. Its token stays in the HSM with its keys. To get it back, create
the slot again: if only the node knows the authentication code, it keeps it for that. The cluster remembers the
protections of the token and the slot, until a security officer runs "keyferry slots forget".

The command first says what is lost: applications that no longer get their code, and keys that
no other node has, with the backups that restore them. Copies on offline nodes do not count.
For several nodes, it asks before the first of them removes the slot.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			yes := yes || agreed[a.CurrentNode] // on any other node a loss is new, so the command asks again
			l, err := base.SendConfirmed(a, map[string]*bool{"confirm": &yes}, "--yes", func() (slots.Leaving, error) {
				return api.RemoveSlot.Call(c.Context(), a.Client(), api.RemoveSlotRequest{SlotRef: base.SlotRef(args), Confirm: yes})
			})

			return a.Show(l, err, func(row func(...any)) {
				row("Slot", l.Slot+" was removed from "+l.Node)
				row("Token", fmt.Sprintf("%s stays in module %s, with %s", l.Serial, l.Module, base.Count(l.Keys, "key")))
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

	c.Flags().BoolVar(&yes, "yes", false, "remove it without asking, whatever is lost")
	return a.NodeFlag(c, true, func(ctx context.Context, slot string, nodes []string) error {
		list, err := api.GetSlotLosses.Call(ctx, a.Client(), api.SlotLossesRequest{SlotRef: api.SlotRef{Slot: slot}, Nodes: strings.Join(nodes, ",")})
		if yes || api.CodeOf(err) == api.NotFound { // an older daemon does not have this operation
			return nil
		}
		for _, l := range list {
			agreed[l.Node] = len(l.Losses()) > 0
		}
		if refusal := slots.Unconfirmed(list...); refusal != nil {
			return a.Agree(base.Printable(refusal.Error())+".", "--yes")
		}
		return err
	})
}
