package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) slotUses() *cobra.Command {
	var name, uses, accounts string
	var replaces uint64
	c := &cobra.Command{
		Use:     "purposes SLOT",
		Aliases: []string{"uses"},
		Short:   "Show or change the allowed purposes of a slot, and the accounts that may work with it",
		Long: `Show the allowed purposes of a slot, or change them with flags. Settings without a flag stay as they are.

  new-ca, new-ocsp, new-other  keys for CAs, OCSP responders and other purposes can be created
  ca, ocsp, other              such keys can be imported from files and backups of other clusters
  escrow                       keys that open those in escrow

If either is allowed, keys of that kind can be certified, sign, be sent and be restored. Programs that
use the token through PKCS#11 are not restricted.

--accounts names the accounts that may work with the keys. They also need the role crypto officer.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q := api.SetSlotUsesRequest{
				SlotRef:  slotRef(args),
				Name:     ifChanged(c, "name", name),
				Uses:     ifChanged(c, "allow", splitList(uses)),
				Accounts: ifChanged(c, "accounts", accounts),
				Version:  ifChanged(c, "replaces", replaces),
			}
			if q.Accounts != nil && accounts != cluster.AllAccounts && accounts != cluster.NoAccounts {
				q.Accounts, q.Selected = new(cluster.SelectedAccounts), new(splitList(accounts))
			}
			var p cluster.Partition
			if q == (api.SetSlotUsesRequest{SlotRef: q.SlotRef}) {
				p, err = api.GetSlotUses.Call(c.Context(), a.client(), q.SlotRef)
			} else {
				p, err = api.SetSlotUses.Call(c.Context(), a.client(), q)
			}
			return a.show(p, err, func(row func(...any)) {
				row("Display name", cmp.Or(p.Name, "none"))
				row("Allowed purposes", cmp.Or(strings.Join(p.Uses, ", "), "none"))
				row("Accounts", cmp.Or(strings.Join(p.Selected, ", "), p.Accounts))
			})
		},
	}
	c.Flags().StringVar(&name, "name", "", "display `name`")
	c.Flags().StringVar(&uses, "allow", "", "all allowed `purposes`, separated by commas; none if empty")
	c.Flags().StringVar(&accounts, "accounts", "", "all, none, or `names` separated by commas")
	c.Flags().Uint64Var(&replaces, "replaces", 0, "change only this `version` of the settings, as in the JSON output")
	return c
}

// splitList splits a comma-separated list, and drops empty items.
func splitList(s string) []string {
	list := []string{}
	for part := range strings.SplitSeq(s, ",") {
		if part = strings.TrimSpace(part); part != "" && !slices.Contains(list, part) {
			list = append(list, part)
		}
	}
	return list
}
