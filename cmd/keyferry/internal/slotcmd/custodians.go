package slotcmd

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// nodeList reads the value of --node: names, or "all".
func nodeList(s string) []string {
	if s == base.AllNodes {
		return nil
	}
	return strings.Split(s, ",")
}

// CustodiansCommand returns "custodians", for the people who can hold shares.
func CustodiansCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "custodians",
		Short: "List custodians; set a custodian passphrase or register a smart card",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListCustodians, nil, func(list []api.Custodian, row func(...any)) {
			row("ACCOUNT", "SINCE", "PASSPHRASE SET", "SLOTS", "SMART CARDS", base.IfEmpty("No custodians were found."))
			for _, k := range list {
				row(k.Account, k.Created, base.OrDash(k.Changed), strings.Join(k.Slots, ", "), strings.Join(k.Cards, ", "))
			}
		}),
	}
	c.AddCommand(custodianSetup(a), custodianChange(a), custodianNeeds(a), custodianCards(a))
	return c
}

func custodianSetup(a *base.App) *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use:     "setup ACCOUNT",
		Aliases: []string{"create"},
		Short:   "Set the first custodian passphrase of an account (also asks for its password)",
		Long: `Set the custodian passphrase of an account, so that it can share authentication codes. The
password of the account proves who you are. Nobody can reset the passphrase: if it is forgotten,
--replace sets another one, and the account loses its shares of all slots.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.SetCustodianPassphrase.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.CheckHasPassword(c.Context(), args[0]); err != nil {
				return err
			}

			password, err := a.Secrets("Password of " + args[0])
			if err != nil {
				return err
			}
			code, err := a.NewSecret("New custodian passphrase")
			if err != nil {
				return err
			}
			return setPassphrase(c.Context(), a, api.SetCustodianPassphraseRequest{Account: args[0], Password: password[0], New: code, Replace: replace})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "replace a forgotten passphrase; the account loses all its shares")
	return c
}

func custodianChange(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:     "change ACCOUNT",
		Short:   "Change a custodian passphrase (asks for the current one, then the new one)",
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.SetCustodianPassphrase.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			old, err := a.Secrets("Current custodian passphrase")
			if err != nil {
				return err
			}
			code, err := a.NewSecret("New custodian passphrase")
			if err != nil {
				return err
			}
			return setPassphrase(c.Context(), a, api.SetCustodianPassphraseRequest{Account: args[0], Old: old[0], New: code})
		},
	}
}

func setPassphrase(ctx context.Context, a *base.App, q api.SetCustodianPassphraseRequest) error {
	r, err := api.SetCustodianPassphrase.Call(ctx, a.Client(), q)
	return a.Show(r, err, func(row func(...any)) { row("The custodian passphrase of " + r.Account + " is set.") })
}

func custodianNeeds(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "needs",
		Short: "Show what is waiting for custodians, and how many have taken part",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := api.ListCustodianNeeds.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			slices.SortStableFunc(list, func(a, b api.CustodianNeed) int { return cmp.Compare(a.Slot, b.Slot) })
			return a.Print(list, func(row func(...any)) {
				row("SLOT", "NODE", "FOR", "TAKEN PART", "ID", "", base.IfEmpty("No slot waits for custodians."))
				for _, n := range list {
					row(n.Slot, n.Node, n.Purpose, strconv.Itoa(n.Have)+" of "+strconv.Itoa(n.Threshold), n.Request, n.Detail)
				}
			})
		},
	}
}
