package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cards"
	"github.com/keyferry/keyferry/internal/cards/cardworker"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// cardFlags holds the flags that select a card.
type cardFlags struct{ module, card, key string }

func (q *cardFlags) library(c *cobra.Command) {
	c.Flags().StringVar(&q.module, "module", envOr("KEYFERRY_CARD_MODULE", "opensc-pkcs11.so"), "PKCS#11 `library` for the card (or KEYFERRY_CARD_MODULE)")
}

func (q *cardFlags) all(c *cobra.Command) *cobra.Command {
	q.library(c)
	c.Flags().StringVar(&q.card, "card", "", "`label` or serial number of the card, if several are inserted")
	return c
}

func (a *app) cardCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "card",
		Short: "Use your smart card for slots or backups, at your own desk",
		Long: `Use a smart card that activates slots or protects backups. This needs a card reader, and neither a daemon nor a network.
The PIN goes to the card only. The last try of a PIN is never used.

Each card with an EC key works that can derive keys through PKCS#11: PIV cards, SmartCard-HSM, and
others. More in docs/guides/smart-cards.md.`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(a.cardList(), a.cardPrepare(), a.cardAnswer(), a.cardPIN())
	return c
}

// withCards keeps the PKCS#11 library for cards loaded while f runs.
func (q cardFlags) withCards(f func(*reader.Reader, []reader.Card) error) error {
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
func (q cardFlags) withCard(f func(*reader.Reader, reader.Card) error) error {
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

func (a *app) cardList() *cobra.Command {
	var q cardFlags
	return q.all(&cobra.Command{
		Use:   "list",
		Short: "List the cards in the readers, and their keys",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return q.withCards(func(_ *reader.Reader, cards []reader.Card) error {
				return a.print(cards, func(row func(...any)) {
					row("CARD", "SERIAL", "KEY", "TYPE", "CHECK VALUE", "TRIES LEFT", "")
					for _, c := range cards {
						if len(c.Keys) == 0 {
							row(printable(c.Label), c.Serial, "none", "-", "-", c.TriesLeft(), c.State)
						}
						for _, k := range c.Keys {
							row(printable(c.Label), c.Serial, k.ID, k.Curve, card.Check(k.Point), c.TriesLeft(), c.State)
						}
					}
				})
			})
		},
	})
}

func (a *app) cardPrepare() *cobra.Command {
	var q cardFlags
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
					pin, err := a.promptPIN(c)
					if err != nil {
						return err
					}
					defer clear(pin)
					if k, err = r.Prepare(c, pin); err != nil {
						return err
					}
				}
				return a.print(k, func(row func(...any)) {
					row("Card", printable(c.Name()))
					row("Key", k.ID+" ("+k.Curve+")")
					row("Check value", card.Check(k.Point)+"   write it on the card")
				})
			})
		},
	})
	c.Flags().BoolVar(&another, "new-key", false, "create another key, even if the card has one")
	return c
}

func (a *app) cardAnswer() *cobra.Command {
	var q cardFlags
	c := q.all(&cobra.Command{
		Use:   "answer [FILE]",
		Short: "Let a card answer a request of WebConf or of a command",
		Long: `Let a card answer a request that WebConf or another command shows. Paste the request, or name a file
with it. You see what it is for before you enter the PIN. Paste the answer where the request was shown.
It is valid for that request only.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			text, err := a.readPasted("the request", args)
			if err != nil {
				return err
			}
			asked, err := card.ParseRequest(text)
			if err != nil {
				return err
			}
			if err := a.checkOnlyPINFollows(); err != nil {
				return err
			}
			a.printCardRequest(asked)
			answer, err := a.answerWith(q, asked, nil)
			if err != nil {
				return err
			}
			if a.result = (api.CardAnswer{Answer: answer}); a.format != formatJSON {
				_, err = io.WriteString(a.out, answer)
			}
			return err
		},
	})
	c.Flags().StringVar(&q.key, "key", "", "`ID` of the key on the card, when it is registered and has several")
	return c
}

func (a *app) cardPIN() *cobra.Command {
	var q cardFlags
	return q.all(&cobra.Command{
		Use:   "pin",
		Short: "Change the PIN of a card",
		Long: `Change the PIN of any card that the library can open, also that of an HSM's administrator, and test
the new PIN. The card need not be registered. When it gets another holder, the old holder enters the
current PIN, and the new one chooses another.

For the token of a slot, use "keyferry slots change-code". Only a running node recognizes such a token.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return q.withCard(func(r *reader.Reader, c reader.Card) error {
				if err := a.checkNoToken(cmd.Context(), c); err != nil {
					return fmt.Errorf("no PIN was tried on card %s: %w", printable(c.Name()), err)
				}
				fmt.Fprintf(a.err, "Changing the PIN of card %s in %s. Tries left: %s.\n", printable(c.Name()), printable(c.Reader), c.TriesLeft())
				err := a.changePIN(r, c)
				if reader.CodeOf(err) == reader.NoPadChange {
					fmt.Fprintf(a.err, "%v.\n", err)
					c.PINPad = false
					err = a.changePIN(r, c)
				}
				if err != nil {
					return err
				}
				fmt.Fprintf(a.out, "The PIN of card %s has been changed.\n", printable(c.Name()))
				return nil
			})
		},
	})
}

// checkNoToken refuses a card that is a token of the cluster. At a desk there is no node to ask, and only its label can tell.
func (a *app) checkNoToken(ctx context.Context, c reader.Card) error {
	if c.Label == identity.AdminLabel {
		return cards.ErrAdminToken
	}
	if _, err := os.Stat(a.socket); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	all, err := api.ListHSMs.Call(ctx, api.NewSocketClient(a.socket), api.ListHSMsRequest{})
	if err != nil {
		fmt.Fprintf(a.err, "Warning: this node cannot say whether the card is the token of a slot: %s\n", printable(err.Error()))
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

func (a *app) changePIN(r *reader.Reader, c reader.Card) error {
	old, err := a.promptPIN(c)
	if err != nil {
		return err
	}
	defer clear(old)
	var next []byte
	if c.PINPad {
		fmt.Fprintln(a.err, "At the end, it asks for the new PIN once more, to test it.")
	} else if next, err = a.newSecret("New PIN"); err != nil {
		return err
	}
	defer clear(next)
	if !c.PINPad && bytes.Equal(old, next) {
		return errors.New("the PIN is unchanged: choose one that differs from the current one")
	}
	return r.ChangePIN(c, old, next)
}

// promptPIN prompts for the PIN of a card. Text that was pasted before may end with an empty line.
func (a *app) promptPIN(c reader.Card) ([]byte, error) {
	if c.PINPad {
		fmt.Fprintf(a.err, "Use the PIN pad of the reader for card %s.\n", printable(c.Name()))
		return nil, nil
	}
	for range 3 {
		s, err := a.secrets("PIN of card " + printable(c.Name()))
		if err != nil {
			return nil, err
		}
		if len(s[0]) > 0 {
			return s[0], nil
		}
	}
	return nil, errors.New("no PIN was entered")
}

// readPasted reads the text between "-----BEGIN" and "-----END" from a file or from standard input.
func (a *app) readPasted(what string, file []string) ([]byte, error) {
	if len(file) > 0 {
		return os.ReadFile(file[0])
	}
	r, ok := a.in.(*bufio.Reader)
	if !ok {
		r = bufio.NewReader(a.in)
	}
	if f := terminalOf(a.in); f != nil {
		defer a.progress.pause()()
		fmt.Fprintf(a.err, "Paste %s:\n", what) // a terminal gives one line at a time, so nothing is read too early
		defer discardPasted(f)
	} else {
		a.in = r
	}
	var b bytes.Buffer
	for {
		line, err := r.ReadString('\n')
		b.WriteString(line)
		if strings.Contains(strings.ReplaceAll(line, "\x00", ""), "-----END") {
			return b.Bytes(), nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s does not end with a line that begins with \"-----END\": copy all of it", what)
		}
	}
}

// discardPasted drops input that follows a pasted text, such as an email signature. It would be read as the PIN and use up a try.
func discardPasted(terminal *os.File) {
	time.Sleep(200 * time.Millisecond)                                   // terminals deliver a long paste in parts
	_ = unix.IoctlSetInt(int(terminal.Fd()), unix.TCFLSH, unix.TCIFLUSH) // it is a terminal
}

// checkOnlyPINFollows refuses standard input with more than one line after the request, since a wrong line would use up a try.
func (a *app) checkOnlyPINFollows() error {
	r, piped := a.in.(*bufio.Reader)
	if !piped {
		return nil
	}
	rest, _ := r.Peek(r.Buffered())
	if rest = bytes.TrimSpace(rest); bytes.ContainsAny(rest, "\n\x00") {
		return errors.New("no PIN was tried: more text follows the request. Save it to a file, and name that file")
	}
	return nil
}
