package hsmcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/spf13/cobra"
)

// HSMCommand returns "keyferry hsm".
func HSMCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "hsm",
		Short: "Show this node's modules and tokens; list the HSMs of all nodes, add and probe modules",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListLocalHSMs, nil, func(modules []modules.View, row func(...any)) {
			for _, m := range modules {
				row("MODULE", m.Name, m.Info.Description+" "+m.Info.Version, cmp.Or(m.Problem, "running"))
				for _, t := range m.Tokens {
					use := strings.TrimSpace(t.Use + " " + t.Problem)
					if len(t.Same.Items()) > 0 {
						use += "; " + base.SameTokenOn(t.Same.Items())
					}
					row("  token", base.OrDash(t.Serial), base.OrDash(t.Label), use)
				}
				for _, b := range m.Abilities {
					row("  can", b.Name, base.AbilityWord(b)) // as the last cell, a long reason does not widen its column
				}
			}
		}),
	}
	c.AddCommand(hsmList(a), hsmModules(a), hsmProbe(a), hsmAdminCode(a))
	base.AddVerb(c, "show", "Show this node's PKCS#11 modules and tokens")
	return c
}
