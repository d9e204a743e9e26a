package slotcmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// CardFlags holds the flags that select a card.
type CardFlags struct{ module, card, Key string }

// AddModuleFlag adds --module, which names the PKCS#11 library for the card.
func (q *CardFlags) AddModuleFlag(c *cobra.Command) {
	c.Flags().StringVar(&q.module, "module", base.EnvOr("KEYFERRY_CARD_MODULE", "opensc-pkcs11.so"), "PKCS#11 `library` for the card (or KEYFERRY_CARD_MODULE)")
}

func (q *CardFlags) all(c *cobra.Command) *cobra.Command {
	q.AddModuleFlag(c)
	c.Flags().StringVar(&q.card, "card", "", "`label` or serial number of the card, if several are inserted")
	return c
}

// CardCommand returns "keyferry card".
func CardCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "card",
		Short: "Use your smart card for slots or backups, at your own desk",
		Long: `Use a smart card that activates slots or protects backups. This needs a card reader, and neither a daemon nor a network.
The PIN goes to the card only. If the card's library reports that one attempt is left, no PIN is tried.

The card needs an EC key (P-256, P-384 or P-521) that supports ECDH through PKCS#11, as on PIV cards and
SmartCard-HSM. More in docs/guides/smart-cards.md.`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(cardList(a), cardPrepare(a), cardAnswer(a), cardPIN(a))
	return c
}

// withCards keeps the PKCS#11 library for cards loaded while f runs.
func (q CardFlags) withCards(f func(*reader.Reader, []reader.Card) error) error {
	r, err := reader.Load(q.module)
	if err != nil {
		return err
	}
	defer r.Close()
	cards, err := r.Cards()
	if err != nil {
		return err
	}
	if q.card != "" {
		cards = slices.DeleteFunc(cards, func(c reader.Card) bool { return c.Label != q.card && c.Serial != q.card && c.YubiKey != q.card })
	}
	return f(r, cards)
}

// withCard calls f with the selected card.
func (q CardFlags) withCard(f func(*reader.Reader, reader.Card) error) error {
	return q.withCards(func(r *reader.Reader, cards []reader.Card) error {
		switch len(cards) {
		case 0:
			if q.card != "" {
				return fmt.Errorf("there is no such card in any reader: \"keyferry card list\" shows the labels and serial numbers, of which none is %q", q.card)
			}
			return errors.New("there is no such card in any reader: insert it, and check the reader")
		case 1:
			return f(r, cards[0])
		}
		return fmt.Errorf("%d cards are inserted: name one with --card, or remove the others", len(cards))
	})
}
