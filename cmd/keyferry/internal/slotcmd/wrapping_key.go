package slotcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotWrappingKey(a *base.App) *cobra.Command {
	var q api.SetWrappingKeyRequest
	var none bool
	c := &cobra.Command{
		Use:   "wrapping-key SLOT [--name NAME --holders TEXT | --none]",
		Short: "Show or choose the key under which small HSMs copy and back up keys",
		Long: `A YubiHSM 2 with a limited login, a SmartCard-HSM and a Nitrokey HSM 2 export keys only under a
wrapping key that you have loaded into each device. A restore then needs a device of the same kind
with that wrapping key, as well as the recovery code.

Without a flag, this shows the wrapping keys on this node's token, and which tokens have the chosen one.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			var v slots.WrappingView
			q.SlotRef = base.SlotRef(args)
			switch {
			case none:
				v, err = api.EndWrappingKey.Call(c.Context(), a.Client(), q.SlotRef)
			case c.Flags().Changed("name"):
				v, err = api.SetWrappingKey.Call(c.Context(), a.Client(), q)
			default:
				v, err = api.GetWrappingKey.Call(c.Context(), a.Client(), q.SlotRef)
			}

			return a.Show(v, err, func(row func(...any)) {
				row("Wrapping key", cmp.Or(v.Name, "none"))
				if v.Name != "" {
					row("Shares held by", v.Holders)
				}
				for _, t := range v.Tokens {
					row("Token on "+t.Node, cmp.Or(t.Problem, "has it"))
				}
				for _, k := range v.Found {
					row("Found here", strings.TrimSpace(k.Name+"  "+k.Label))
				}
				if v.Problem != "" {
					row("Found here", "none: "+v.Problem)
				}
			})
		},
	}

	c.Flags().StringVar(&q.Name, "name", "", "choose the wrapping key with this `name`")
	c.Flags().StringVar(&q.Holders, "holders", "", "`text` that says who has its shares, for the recovery sheet")
	c.Flags().BoolVar(&none, "none", false, "stop using it; backups that need it no longer count")
	c.MarkFlagsRequiredTogether("name", "holders")
	c.MarkFlagsMutuallyExclusive("name", "none")
	return c
}
