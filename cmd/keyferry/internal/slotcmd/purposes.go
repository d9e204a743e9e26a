package slotcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotUses(a *base.App) *cobra.Command {
	var name, uses, accounts string
	var replaces uint64
	var domain bool
	c := &cobra.Command{
		Use:   "purposes SLOT",
		Short: "Show or change the allowed purposes of a slot, and the accounts that may work with it",
		Long: `Show the allowed purposes of a slot, or change them with flags. Settings without a flag stay as they are.

  new-ca, new-ocsp, new-other  keys for CAs, OCSP responders and other purposes can be created
  ca, ocsp, other              such keys can be imported from files and backups of other clusters
  escrow                       master escrow keys, which recover the keys in escrow

If either new-ca or ca is allowed, CA keys can be certified, sign, be sent and be restored. The same holds
for the other two pairs. The purposes restrict neither automatic copying, nor programs that use the token
directly through the HSM's module.

If people or applications have the authentication code, the slot needs a key domain or non-extractable keys
before it allows CA keys. To allow them anyway, add --domain=false.

--accounts names the accounts that may work with the keys. They also need the role crypto officer. Root
on a node's command line can work with the keys, whichever accounts you name.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q := api.SetSlotUsesRequest{
				SlotRef:  base.SlotRef(args),
				Name:     base.IfChanged(c, "name", name),
				Uses:     base.IfChanged(c, "allow", base.SplitList(uses)),
				Accounts: base.IfChanged(c, "accounts", accounts),
				Version:  base.IfChanged(c, "replaces", replaces),
			}
			if q.Accounts != nil && accounts != model.AllAccounts && accounts != model.NoAccounts {
				q.Accounts = new(model.SelectedAccounts)
				q.Selected = new(base.SplitList(accounts))
			}

			if q.Uses != nil && !domain {
				q.WithDomain = &domain
			}

			var p model.SlotSettings
			if q == (api.SetSlotUsesRequest{SlotRef: q.SlotRef}) {
				p, err = api.GetSlotUses.Call(c.Context(), a.Client(), q.SlotRef)
			} else {
				p, err = api.SetSlotUses.Call(c.Context(), a.Client(), q)
			}

			return a.Show(p, err, func(row func(...any)) {
				row("Display name", cmp.Or(p.Name, "none"))
				row("Allowed purposes", cmp.Or(strings.Join(p.Uses, ", "), "none"))
				row("Accounts", cmp.Or(strings.Join(p.Selected, ", "), p.Accounts))
			})
		},
	}

	c.Flags().StringVar(&name, "name", "", "display `name`")
	c.Flags().StringVar(&uses, "allow", "", "all allowed `purposes`, separated by commas; none if empty")
	c.Flags().StringVar(&accounts, "accounts", "", "all, none, or `names` separated by commas")
	c.Flags().BoolVar(&domain, "domain", true, "require a key domain if the authentication code could take CA keys")
	c.Flags().Uint64Var(&replaces, "replaces", 0, "change only this `version` of the settings, as in the JSON output")
	return c
}
