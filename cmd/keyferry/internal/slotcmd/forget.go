package slotcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotForget(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "forget SLOT",
		Short: "Forget the protections of a slot's removed tokens",
		Long: `Delete what the cluster remembers of the removed slots and tokens named SLOT; "keyferry slots"
lists them. If such a token or one of its keys comes back afterwards, its earlier security level, allowed
purposes and accounts do not come with it. Nor do the key domain, roles, isolation and policies of a removed slot, or the purposes
of keys without a certificate. No token and no key is deleted. This cannot be undone.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.ForgetSlotRequest{SlotRef: base.SlotRef(args), Confirm: true}
			a.RequireAnswer(yes)

			list, err := api.ForgetSlot.Call(c.Context(), a.Client(), q)
			return a.Show(list, err, func(row func(...any)) {
				removedRows("FORGOTTEN", list, row)
				for _, text := range append(slots.KeysAlone(list), slots.Copies(list)...) {
					row(text)
				}
			})
		},
	}

	c.Flags().BoolVar(&yes, "yes", false, "forget them without asking")
	return c
}

// removedRows lists removed slots, each before its tokens.
func removedRows(title string, list []slots.Removed, row func(...any)) {
	row(title, "NODE", "TOKEN", "KEYS", "SINCE", "PROTECTIONS")
	for _, r := range list {
		if !r.Current {
			row(r.Slot, "-", "-", r.Keys, "-", strings.Join(append(slots.SlotGuards(r.Settings, r.Sync), r.OwnRules()...), ", "))
		}

		for _, t := range r.Tokens {
			var keys any = t.Keys
			if !t.Listed {
				keys = "unknown"
			}
			guards := strings.Join(slots.TokenGuards(t.RemovedToken), ", ")
			if t.NowIn != "" {
				guards = "now in slot " + t.NowIn
			}
			row(r.Slot, t.Node, cmp.Or(t.Serial, "-"), keys, base.Ago(t.Time), guards)
		}
	}
}
