package slotcmd

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func cardPIN(a *base.App) *cobra.Command {
	var q CardFlags
	return q.all(&cobra.Command{
		Use:   "pin",
		Short: "Change the PIN of a card",
		Long: `Change the PIN of any card that the library can open, also that of an HSM's administrator, and test
the new PIN. The card need not be registered. When it gets another holder, the old holder enters the
current PIN, and the new one chooses another.

If the card is the token of a slot, use "keyferry slots change-code" instead. This command refuses such a
card only on its node, while the daemon runs. Elsewhere it cannot tell that the card belongs to a slot.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return q.withCard(func(r *reader.Reader, c reader.Card) error {
				if err := checkNoToken(cmd.Context(), a, c); err != nil {
					return fmt.Errorf("no PIN was tried on card %s: %w", base.Printable(c.Name()), err)
				}

				fmt.Fprintf(a.Err, "Changing the PIN of card %s in %s. Tries left: %s.\n", base.Printable(c.Name()), base.Printable(c.Reader), c.TriesLeft())
				err := changePIN(a, r, c)
				if reader.CodeOf(err) == reader.NoPadChange {
					fmt.Fprintf(a.Err, "%v.\n", err)
					c.PINPad = false
					err = changePIN(a, r, c)
				}
				if err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "The PIN of card %s has been changed.\n", base.Printable(c.Name()))
				return nil
			})
		},
	})
}

func changePIN(a *base.App, r *reader.Reader, c reader.Card) error {
	old, err := promptPIN(a, c)
	if err != nil {
		return err
	}
	defer clear(old)

	var next []byte
	if c.PINPad {
		fmt.Fprintln(a.Err, "At the end, it asks for the new PIN once more, to test it.")
	} else if next, err = a.NewSecret("New PIN"); err != nil {
		return err
	}
	defer clear(next)

	if !c.PINPad && bytes.Equal(old, next) {
		return errors.New("the PIN is unchanged: choose one that differs from the current one")
	}
	return r.ChangePIN(c, old, next)
}

// promptPIN prompts for the PIN of a card. Text that was pasted before may end with an empty line.
func promptPIN(a *base.App, c reader.Card) ([]byte, error) {
	if c.PINPad {
		fmt.Fprintf(a.Err, "Use the PIN pad of the reader for card %s.\n", base.Printable(c.Name()))
		return nil, nil
	}

	for range 3 {
		s, err := a.Secrets("PIN of card " + base.Printable(c.Name()))
		if err != nil {
			return nil, err
		}
		if len(s[0]) > 0 {
			return s[0], nil
		}
	}

	return nil, errors.New("no PIN was entered")
}
