package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/spf13/cobra"
)

func (a *app) custodianCards() *cobra.Command {
	c := &cobra.Command{
		Use:   "cards",
		Short: "List the smart cards of custodians; add, remove and hand them over",
		Args:  cobra.NoArgs,
		RunE:  call(a, api.ListCards, nil, custodianCardsTable),
	}
	c.AddCommand(a.custodianCardAdd(), a.custodianCardRemove(), a.custodianCardHandOver())
	return c
}

func custodianCardsTable(list []custody.Card, row func(...any)) {
	row("CHECK VALUE", "CUSTODIAN", "SLOTS", "FOR BACKUPS", "")
	for _, k := range list {
		note := ""
		if len(k.Stray) > 0 {
			note = "needs a new authentication code: " + strings.Join(k.Stray, ", ")
		} else if k.Software {
			note = "software card"
		}
		row(k.Check, orDash(k.Custodian), orDash(strings.Join(k.Slots, ", ")), orDash(printable(k.Holder)), note)
	}
}

func (a *app) showCustodianCard(k custody.Card, err error) error {
	return a.show(k, err, func(row func(...any)) { custodianCardsTable([]custody.Card{k}, row) })
}

func (a *app) custodianCardAdd() *cobra.Command {
	var q cardSourceFlags
	c := q.flags(&cobra.Command{
		Use:   "add ACCOUNT",
		Short: "Register a smart card for an account (also asks for its password)",
		Long: `Register a smart card for an account. In slots whose custodians are set from now on, the account
gives its share with the card instead of a passphrase. If it has a passphrase, enter that, too.

If the account has a card already, the new one is a spare. One of the registered cards then has to
answer a second request, which copies its shares to the spare.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.requires(api.AddCustodianCard.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			who, err := a.promptCustodian(c.Context(), args[0])
			if err != nil {
				return err
			}
			r, err := a.addCustodianCard(c.Context(), q, who)
			return a.show(r, err, func(row func(...any)) { row("Registered", r.Card+"   write it on the card") })
		},
	})
	c.Flags().StringVar(&q.key, "key", "", "`ID` of the key, if the card has several (with --reader)")
	return c
}

// promptCustodian asks for the password of an account, and for the passphrase that its first card replaces.
func (a *app) promptCustodian(ctx context.Context, account string) (who api.CustodianPassword, err error) {
	custodians, err := api.ListCustodians.Call(ctx, a.client(), api.Page{})
	if err != nil {
		return who, err
	}
	prompts := []string{"Password of " + account}
	if slices.ContainsFunc(custodians, func(k api.Custodian) bool { return k.Account == account && len(k.Cards) == 0 }) {
		prompts = append(prompts, "Custodian passphrase")
	}
	entered, err := a.secrets(prompts...)
	if err != nil {
		return who, err
	}
	entered = append(entered, nil)
	return api.CustodianPassword{Account: account, Password: entered[0], Passphrase: entered[1]}, nil
}

func (a *app) addCustodianCard(ctx context.Context, q cardSourceFlags, who api.CustodianPassword) (r api.AddCustodianCardResponse, err error) {
	cl := a.client()
	first, err := api.CreateCustodianCardRequest.Call(ctx, cl, who)
	for r.Next = &first; err == nil && r.Next != nil; q.card = "" { // --card names the new one
		var answer string
		if answer, err = a.getCardAnswer(q, *r.Next); err == nil {
			r, err = api.AddCustodianCard.Call(ctx, cl, api.AddCustodianCardRequest{Account: who.Account, CardAnswer: api.CardAnswer{Answer: answer}})
		}
		if err == nil && r.Next != nil {
			fmt.Fprintf(a.err, "The card %s becomes a spare once a registered card of %s has answered.\n", r.Card, who.Account)
		}
	}
	return r, err
}

func (a *app) custodianCardRemove() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "remove CHECK-VALUE",
		Short: "Remove a lost smart card of a custodian",
		Long: `Remove a smart card of a custodian, so that it gives no more shares. Slots of which it has a share
need a new authentication code afterwards. If the card is found, registering it again undoes this.`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: a.requires(api.RemoveCustodianCard.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			check := strings.Join(args, " ")
			question := fmt.Sprintf("The card %s will give no more shares, even if too few custodians are left then. Continue?", printable(check))
			if err := a.confirm(yes, question); err != nil {
				return err
			}
			return a.showCustodianCard(api.RemoveCustodianCard.Call(c.Context(), a.client(), api.CardRef{Card: check}))
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) custodianCardHandOver() *cobra.Command {
	var q cardSourceFlags
	var to api.HandOverRequest
	c := q.flags(&cobra.Command{
		Use:   "hand-over CHECK-VALUE --to ACCOUNT",
		Short: "Give a custodian's smart card, with its shares, to another person",
		Long: `Give a custodian's smart card to another person, who becomes the custodian of its shares. The card
answers a request with its current PIN. Once the hand-over is done, both people change the PIN with
"keyferry card pin".`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.client()
			to.Card = strings.Join(args, " ")
			r, err := api.CreateHandOverRequest.Call(c.Context(), cl, to)
			if err != nil {
				return err
			}
			answer, err := a.getCardAnswer(q, r)
			if err != nil {
				return err
			}
			k, err := api.HandOverCard.Call(c.Context(), cl, api.CardAnswer{Answer: answer})
			if err == nil {
				fmt.Fprintln(a.err, `Now let both people change the PIN with "keyferry card pin".`)
			}
			return a.showCustodianCard(k, err)
		},
	})
	c.Flags().StringVar(&to.Account, "to", "", "`account` of the new holder")
	c.Flags().StringVar(&to.Holder, "holder", "", "`name` of the new holder, if the card is registered for backups, too")
	return c
}

func (a *app) contributeByCard(ctx context.Context, q cardSourceFlags, what api.ShareRequest) error {
	r, err := api.CreateShareRequest.Call(ctx, a.client(), what)
	if err != nil {
		return err
	}
	answer, err := a.getCardAnswer(q, r)
	if err != nil {
		return err
	}
	return a.activate(ctx, api.ActivateSlotsRequest{Account: what.Account, Answer: answer})
}
