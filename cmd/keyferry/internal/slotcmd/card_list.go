package slotcmd

import (
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func cardList(a *base.App) *cobra.Command {
	var q CardFlags
	return q.all(&cobra.Command{
		Use:   "list",
		Short: "List the cards in the readers, and their keys",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return q.withCards(func(_ *reader.Reader, cards []reader.Card) error {
				return a.Print(cards, func(row func(...any)) {
					row("CARD", "SERIAL", "KEY", "TYPE", "CHECK VALUE", "TRIES LEFT", "")
					for _, c := range cards {
						if len(c.Keys) == 0 {
							row(base.Printable(c.Label), c.Serial, "none", "-", "-", c.TriesLeft(), c.State)
						}
						for _, k := range c.Keys {
							row(base.Printable(c.Label), c.Serial, k.ID, k.Curve, card.Check(k.Point), c.TriesLeft(), c.State)
						}
					}
				})
			})
		},
	})
}
