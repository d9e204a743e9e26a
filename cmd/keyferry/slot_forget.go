package main

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func (a *app) slotForget() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "forget LABEL",
		Short: "Forget the guards of a slot's removed tokens",
		Long: `Forget what the cluster remembers of the removed slots and tokens with a label; "keyferry slots"
lists them. If such a token or one of its keys comes back afterwards, its earlier security level, uses
and accounts do not come with it. No token and no key is deleted.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			list, err := confirmed(a, map[string]*bool{"confirm": &yes}, "--yes", func() ([]slots.Removed, error) {
				return api.ForgetSlot.Call(c.Context(), a.client(), api.ForgetSlotRequest{SlotRef: slotRef(args), Confirm: yes})
			})
			return a.show(list, err, func(row func(...any)) {
				removedRows("FORGOTTEN", list, row)
				for _, text := range slots.Copies(list) {
					row(text)
				}
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "forget them without asking")
	return a.dataFlag(c)
}

// removedRows lists removed slots, each before its tokens.
func removedRows(title string, list []slots.Removed, row func(...any)) {
	row(title, "NODE", "TOKEN", "KEYS", "SINCE", "GUARDS")
	for _, r := range list {
		if !r.Current {
			row(r.Slot, "-", "-", r.Keys, "-", strings.Join(slots.SlotGuards(r.Partition, r.Sync), ", "))
		}
		for _, t := range r.Tokens {
			var keys any = t.Keys
			if !t.Listed {
				keys = "unknown"
			}
			guards := strings.Join(slots.TokenGuards(t.FormerToken), ", ")
			if t.NowIn != "" {
				guards = "now in slot " + t.NowIn
			}
			row(r.Slot, t.Node, cmp.Or(t.Serial, "-"), keys, ago(t.Time), guards)
		}
	}
}
