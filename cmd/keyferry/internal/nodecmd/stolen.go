package nodecmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func nodeStolen(a *base.App) *cobra.Command {
	var settle, key string
	c := &cobra.Command{
		Use:   "stolen",
		Short: "List the keys of stolen nodes, and mark those that you have dealt with",
		Long: `List the keys of stolen nodes until you have dealt with them: replaced or revoked them, or they
are no longer needed. --settle RECORD marks all keys of a node, with --key NAME only one. The
list shows both names. To declare a node stolen, run "keyferry nodes remove NODE --stolen".`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case settle == "" && key != "":
				return base.UsageError("--key needs --settle RECORD, which names the stolen node")
			case settle != "":
				_, err := api.SettleTheft.Call(c.Context(), a.Client(), api.SettleTheftRequest{Record: settle, Key: key})
				return a.Say(err, "Marked as dealt with.")
			}
			list, err := api.ListThefts.Call(c.Context(), a.Client(), api.None{})
			return a.Show(list, err, func(row func(...any)) {
				row("NODE", "STOLEN", "SLOT", "KEY", "TYPE", "ALSO ON", "DEALT WITH", "NAME", "RECORD")
				for _, t := range list {
					for _, k := range t.Held {
						dealt := "no"
						if !k.Dealt.IsZero() {
							dealt = base.Ago(k.Dealt)
						}
						name := cmp.Or(k.Key.Label, k.Key.ID)
						if k.Former {
							name += " (may be on a removed token)"
						}
						row(t.Node, base.Ago(t.Since), k.Slot, name, k.Key.Type, cmp.Or(strings.Join(k.Others, ","), "nowhere"), dealt, k.Name, t.Record)
					}
				}
			})
		},
	}
	c.Flags().StringVar(&settle, "settle", "", "`record` of the stolen node whose keys you have dealt with")
	c.Flags().StringVar(&key, "key", "", "`name` of a single key")
	return c
}
