package slotcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/spf13/cobra"
)

func custodianCards(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "cards",
		Short: "List the smart cards of custodians; add, remove and hand them over",
		Args:  cobra.NoArgs,
		RunE:  base.Call(a, api.ListCards, nil, custodianCardsTable),
	}
	c.AddCommand(custodianCardAdd(a), custodianCardRemove(a), custodianCardHandOver(a))
	return c
}

func custodianCardsTable(list []custody.Card, row func(...any)) {
	row("CHECK VALUE", "CUSTODIAN", "SLOTS", "FOR BACKUPS", "", base.IfEmpty("No smart cards of custodians were found."))
	for _, k := range list {
		note := ""
		if len(k.Stray) > 0 {
			note = "needs a new authentication code: " + strings.Join(k.Stray, ", ")
		} else if k.Software {
			note = "software card"
		}
		row(k.Check, base.OrDash(k.Custodian), base.OrDash(strings.Join(k.Slots, ", ")), base.OrDash(base.Printable(k.Holder)), note)
	}
}

func showCustodianCard(a *base.App, k custody.Card, err error) error {
	return a.Show(k, err, func(row func(...any)) { custodianCardsTable([]custody.Card{k}, row) })
}

func custodianCardAdd(a *base.App) *cobra.Command {
	var q CardSourceFlags
	c := q.AddFlags(&cobra.Command{
		Use:   "add ACCOUNT",
		Short: "Register a smart card for an account (also asks for its password)",
		Long: `Register a smart card for an account. In slots whose custodians are set from now on, the account
gives its share with the card instead of a passphrase. The command asks for the account's password,
and for a first card also for the custodian passphrase, if the account has one.

If the account has a card already, the new one is a spare. One of the registered cards then has to
answer a second request, which copies its shares to the spare.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.AddCustodianCard.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			who, err := promptCustodian(c.Context(), a, args[0])
			if err != nil {
				return err
			}
			r, err := addCustodianCard(c.Context(), a, q, who)
			return a.Show(r, err, func(row func(...any)) { row("Registered", r.Card+"   write it on the card") })
		},
	})

	c.Flags().StringVar(&q.Key, "key", "", "`ID` of the key, if the card has several (with --reader)")
	return c
}

// promptCustodian asks for the password of an account, and for the passphrase that its first card replaces.
func promptCustodian(ctx context.Context, a *base.App, account string) (who api.CustodianPassword, err error) {
	if err := a.CheckHasPassword(ctx, account); err != nil {
		return who, err
	}

	custodians, err := api.ListCustodians.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		return who, err
	}

	prompts := []string{"Password of " + account}
	if slices.ContainsFunc(custodians, func(k api.Custodian) bool { return k.Account == account && len(k.Cards) == 0 }) {
		prompts = append(prompts, "Custodian passphrase")
	}

	entered, err := a.Secrets(prompts...)
	if err != nil {
		return who, err
	}
	entered = append(entered, nil) // so that entered[1] exists without a passphrase
	return api.CustodianPassword{Account: account, Password: entered[0], Passphrase: entered[1]}, nil
}

func addCustodianCard(ctx context.Context, a *base.App, q CardSourceFlags, who api.CustodianPassword) (r api.AddCustodianCardResponse, err error) {
	cl := a.Client()
	first, err := api.CreateCustodianCardRequest.Call(ctx, cl, who)
	// Answer requests until the node has no further one. A spare card takes two: the new card answers the first, and a registered card the
	// second. --card names the new card, so it is cleared after the first answer.
	for r.Next = &first; err == nil && r.Next != nil; q.card = "" {
		var answer string
		if answer, err = GetCardAnswer(a, q, *r.Next); err == nil {
			r, err = api.AddCustodianCard.Call(ctx, cl, api.AddCustodianCardRequest{Account: who.Account, CardAnswer: api.CardAnswer{Answer: answer}})
		}
		if err == nil && r.Next != nil {
			fmt.Fprintf(a.Err, "The card %s becomes a spare once a registered card of %s has answered.\n", r.Card, who.Account)
		}
	}
	return r, err
}

func custodianCardRemove(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "remove CHECK-VALUE",
		Short: "Remove a lost smart card of a custodian",
		Long: `Remove a smart card of a custodian, so that it gives no more shares. Slots of which it has a share
need a new authentication code afterwards. If the card is found, registering it again undoes this.`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: a.Requires(api.RemoveCustodianCard.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			card := api.CardRef{Card: strings.Join(args, " ")}
			a.RequireAnswer(yes)

			a.ConfirmByReview()
			removed, err := api.RemoveCustodianCard.Call(c.Context(), a.Client(), card)
			return showCustodianCard(a, removed, err)
		},
	}

	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func custodianCardHandOver(a *base.App) *cobra.Command {
	var q CardSourceFlags
	var to api.HandOverRequest
	c := q.AddFlags(&cobra.Command{
		Use:   "hand-over CHECK-VALUE --to ACCOUNT",
		Short: "Give a custodian's smart card, with its shares, to another person",
		Long: `Give a custodian's smart card to another person, who becomes the custodian of its shares. The card
answers a request with its current PIN. Once the hand-over is done, both people change the PIN with
"keyferry card pin".`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.Client()
			to.Card = strings.Join(args, " ")
			r, err := api.CreateHandOverRequest.Call(c.Context(), cl, to)
			if err != nil {
				return err
			}

			answer, err := GetCardAnswer(a, q, r)
			if err != nil {
				return err
			}

			k, err := api.HandOverCard.Call(c.Context(), cl, api.CardAnswer{Answer: answer})
			if err == nil {
				fmt.Fprintln(a.Err, `Now let both people change the PIN with "keyferry card pin".`)
			}
			return showCustodianCard(a, k, err)
		},
	})

	c.Flags().StringVar(&to.Account, "to", "", "`account` of the new holder")
	c.Flags().StringVar(&to.Holder, "holder", "", "`name` of the new holder, if the card is registered for backups, too")
	return c
}

func contributeByCard(ctx context.Context, a *base.App, q CardSourceFlags, what api.ShareRequest) error {
	r, err := api.CreateShareRequest.Call(ctx, a.Client(), what)
	if err != nil {
		return err
	}
	answer, err := GetCardAnswer(a, q, r)
	if err != nil {
		return err
	}
	return activate(ctx, a, api.ActivateSlotsRequest{Account: what.Account, Answer: answer})
}
