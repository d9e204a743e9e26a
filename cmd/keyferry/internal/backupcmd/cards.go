package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/spf13/cobra"
)

func backupCards(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "cards",
		Short: "List the smart cards that protect the keys in backups; add, choose and remove them",
		Args:  cobra.NoArgs,
		RunE:  base.Call(a, api.GetBackupStatus, nil, func(v backups.View, row func(...any)) { cardsTable(v.Cards, row) }),
	}
	c.AddCommand(cardsAdd(a), cardsUse(a), cardsCopy(a), cardsDownload(a), cardsHolder(a), cardsRemove(a))
	return c
}

// showCards prints the smart cards after a change, or returns its error.
func showCards(a *base.App, v backups.View, err error) error {
	return a.Show(v.Cards, err, func(row func(...any)) { cardsTable(v.Cards, row) })
}

func cardsTable(v backups.CardsView, row func(...any)) {
	row("HOLDER", "CHECK VALUE", "REGISTERED", "OPENS BACKUPS", base.IfEmpty("No smart cards are registered for backups."))
	for _, c := range v.Cards {
		row(base.Printable(c.Holder), c.Check, base.Ago(c.Added), base.YesNo(c.Used))
	}
	row("")
	row("Keys in backups", openedBy(v))
}

func openedBy(v backups.CardsView) string {
	if v.Need == 0 {
		return "the recovery code opens them"
	}
	return fmt.Sprintf("the recovery code and %d of %s open them; check value of the backup key: %s", v.Need, base.Count(v.People(), "card"), v.Check)
}

func cardsAdd(a *base.App) *cobra.Command {
	var q slotcmd.CardSourceFlags
	c := q.AddFlags(&cobra.Command{
		Use:   "add HOLDER",
		Short: "Register the card of a person",
		Long: `Register the smart card of a person. The command shows a request, which the holder answers with the
card by running "keyferry card answer" on any machine. With --reader, the command uses a card in a
reader of this machine instead. The card protects backups only once you choose it with "keyferry
backup cards use".`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.Client()
			r, err := api.CreateCardRequest.Call(c.Context(), cl, api.CardHolder{Holder: args[0]})
			if err != nil {
				return err
			}
			answer, err := slotcmd.GetCardAnswer(a, q, r)
			if err != nil {
				return err
			}
			cards, err := api.AddCard.Call(c.Context(), cl, api.CardAnswer{Answer: answer})
			return showCards(a, cards, err)
		},
	})

	c.Flags().StringVar(&q.Key, "key", "", "`ID` of the key, if the card has several (with --reader)")
	return c
}

func cardsUse(a *base.App) *cobra.Command {
	var need int
	var yes bool
	c := &cobra.Command{
		Use:   "use CARD... --need NUMBER",
		Short: "Choose the cards that open the keys in backups",
		Long: `Choose the cards that open the keys in backups, together with the recovery code. Name each by its holder
or its check value. A new backup key is created for them, and the cards need not be present.

This cannot be undone: the recovery code alone never again opens the keys in new backups. You can
choose other cards later, for example when one is lost. Several cards of one person count as one. An
older backup still opens as it did before: with the cards that were chosen when it was created, or
with the recovery code alone if there were none.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.Client()
			if err := cl.Check(api.UseCards.Operation); err != nil {
				return err
			}
			if need < 1 {
				return base.UsageError("say with --need how many of the cards are needed")
			}
			if need > len(args) {
				return fmt.Errorf("%s cannot be needed, because only %d is named: name more cards, or choose a lower --need", base.Count(need, "card"), len(args))
			}

			a.RequireAnswer(yes)
			cards, err := api.UseCards.Call(c.Context(), cl, api.UseCardsRequest{Need: need, Cards: args})
			if err := showCards(a, cards, err); err != nil {
				return err
			}
			afterChange(c.Context(), a)
			return nil
		},
	}

	c.Flags().IntVar(&need, "need", 0, "`number` of these cards that are needed to open the keys")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func cardsHolder(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "holder CARD NAME",
		Short: "Record that another person has a card now",
		Long: `Record that another person has a card now. First have the old and the new holder change the card's
PIN with "keyferry card pin", so that only the new holder knows it.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			cards, err := api.SetCardHolder.Call(c.Context(), a.Client(), api.SetCardHolderRequest{Card: args[0], Holder: args[1]})
			return showCards(a, cards, err)
		},
	}
}

func cardsRemove(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "remove CARD",
		Short: "Remove a registered card that is not among those chosen for new backups",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cards, err := api.RemoveCard.Call(c.Context(), a.Client(), api.RemoveCardRequest{Card: args[0]})
			return showCards(a, cards, err)
		},
	}
}
