package slotcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotIsolation(a *base.App) *cobra.Command {
	var on, off bool
	c := &cobra.Command{
		Use:   "isolation SLOT [--on | --off]",
		Short: "Show whether a slot is hidden from other teams, isolate it, or end that",
		Long: `Only security officers, auditors and accounts whose role names the slot see an isolated slot and
what belongs to it. Any other role for all slots does not include an isolated slot.

Without a flag, this shows whom isolation admits and excludes, and changes nothing.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			var v model.Audience
			if on || off {
				v, err = api.SetIsolation.Call(c.Context(), a.Client(), api.SetIsolationRequest{SlotRef: base.SlotRef(args), Isolated: &on})
			} else {
				v, err = api.GetIsolation.Call(c.Context(), a.Client(), base.SlotRef(args))
			}

			return a.Show(v, err, func(row func(...any)) {
				isolated := "no"
				excluded := "Would lose access"
				if v.Isolated {
					isolated = "yes"
					excluded = "Excluded"
				}
				row("Isolated", isolated)
				row("Roles for this slot", cmp.Or(strings.Join(v.Members, ", "), "nobody"))
				row(excluded, cmp.Or(strings.Join(v.Excluded, ", "), "nobody"))
			})
		},
	}

	c.Flags().BoolVar(&on, "on", false, "isolate the slot")
	c.Flags().BoolVar(&off, "off", false, "end its isolation")
	c.MarkFlagsMutuallyExclusive("on", "off")
	return c
}
