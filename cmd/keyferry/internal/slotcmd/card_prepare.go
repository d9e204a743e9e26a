package slotcmd

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/slots/cards"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/spf13/cobra"
)

func cardPrepare(a *base.App) *cobra.Command {
	var q CardFlags
	var another bool
	c := q.all(&cobra.Command{
		Use:   "prepare",
		Short: "Prepare a card, and show what identifies it",
		Long: `Prepare a card for slots and backups. If it has a suitable key, nothing on the card is changed, so a card that
you use for something else can serve here as well. Otherwise a key is created on the card, which
asks for its PIN. The card must have a PIN already. On a PIV card, such as a YubiKey, only the tool
of its manufacturer can create the key; this command then says how.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return q.withCard(func(r *reader.Reader, c reader.Card) error {
				k, err := c.ForBackups()
				create := another || len(c.Keys) == 0
				if create {
					err = c.CheckPrepare()
				} else if err == nil {
					err = c.Check(k)
				}
				if err != nil {
					return err
				}

				if create {
					pin, err := promptPIN(a, c)
					if err != nil {
						return err
					}
					defer clear(pin)
					if k, err = r.Prepare(c, pin); err != nil {
						return err
					}
				}

				return a.Print(k, func(row func(...any)) {
					row("Card", base.Printable(c.Name()))
					row("Key", k.ID+" ("+k.Curve+")")
					row("Check value", card.Check(k.Point)+"   write it on the card")
				})
			})
		},
	})

	c.Flags().BoolVar(&another, "new-key", false, "create another key, even if the card has one")
	return c
}

// checkNoToken refuses a card that is a token of the cluster. On a machine without a daemon, only an admin token is recognized, by its label.
func checkNoToken(ctx context.Context, a *base.App, c reader.Card) error {
	if c.Label == identity.AdminLabel {
		return cards.ErrAdminToken
	}
	if _, err := os.Stat(a.Socket); errors.Is(err, os.ErrNotExist) {
		fmt.Fprintln(a.Err, `Only a node can tell whether this card is the token of a slot. If it is, stop here, and use "keyferry slots change-code".`)
		return nil
	}

	all, err := api.ListHSMs.Call(ctx, api.NewSocketClient(a.Socket), api.ListHSMsRequest{})
	if err != nil {
		return fmt.Errorf("this node cannot say whether the card is the token of a slot: %w", err)
	}

	for _, h := range all.HSMs {
		for _, t := range h.Tokens {
			switch {
			case !cardworker.IsToken(c, t.Serial):
			case t.Slot != "":
				return cards.ErrSlotToken
			case t.Admin:
				return cards.ErrAdminToken
			}
		}
	}

	return nil
}
