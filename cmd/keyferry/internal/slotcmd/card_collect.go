package slotcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/spf13/cobra"
)

// A node that needs a smart card issues a request, and the card's holder answers it. This file gets those answers: from a card in a reader of
// this machine (--reader, the parameter "here"), or as pasted text from a holder who runs "keyferry card answer" elsewhere. The parameter
// "read" has the check values of the cards that have answered already.

// PrintCardRequest prints the purpose of a request before the holder enters a PIN.
func PrintCardRequest(a *base.App, r card.Asked) {
	say := func(format string, args ...any) { fmt.Fprintln(a.Err, base.Printable(fmt.Sprintf(format, args...))) }
	switch {
	case r.HandsOver():
		say("Cluster %s asks to record that %s has this card now, with its shares.", r.Cluster, r.NewHolder())
	case r.Do == card.Register && r.Custodian != "":
		say("Cluster %s asks to register this card for the custodian %s.", r.Cluster, r.Custodian)
	case r.Do == card.Register:
		say("Cluster %s asks to register this card for %s.", r.Cluster, r.Holder)
	case r.CopiesShares():
		say("Cluster %s asks this card to copy its shares of %s to the card %s, as a spare of %s.",
			r.Cluster, base.Count(len(r.Originals), "backup key"), card.Check(r.Spare), r.Holder)
		say("Answer only if \"keyferry card list\" shows that check value for your own spare: that card can then open backups in your place, for good.")
	case r.Do == card.Give:
		if r.Spare != nil {
			say("Cluster %s asks this card to agree that %s becomes a spare card of %s.", r.Cluster, card.Check(r.Spare), r.Custodian)
		} else {
			say("Cluster %s asks for the shares of the custodian %s, on %s.", r.Cluster, r.Custodian, r.Node)
		}
		for _, purpose := range r.Purposes() {
			say("  %s", purpose)
		}
		say("Answer only if you have asked for this yourself, or know who has: the requester gets your shares of these slots.")
	default:
		domains, files := r.Opens()
		for _, slot := range domains {
			say("Cluster %s asks to open the key domain of slot %s, for a ceremony on %s.", r.Cluster, slot, r.Node)
		}
		if len(files) == 0 {
			say("Answer only if you know who holds it, and why: everybody who has enough answers gets the keys, also those in backups.")
			break
		}

		purpose := "to restore them on " + r.Node
		who := "restores them"
		if r.Drill {
			purpose = "for a drill on " + r.Node + ", which verifies them and restores nothing"
			who = "runs the drill"
		}

		for _, b := range files {
			say("Cluster %s asks for the keys in a backup that %s created on %s (%s), %s.",
				r.Cluster, b.Node, b.Created.Format("2006-01-02 15:04 UTC"), base.Ago(b.Created), purpose)
		}
		say("Answer only if you know who %s, and why: everybody who has enough answers gets the keys.", who)
	}

	if further := r.FurtherCard(); further != "" {
		say("%s", further)
	}

	where := "If the request is from WebConf or another terminal, compare it with the number there."
	if r.Do != card.Register { // anyone with a backup or a node's disk can write such a request, for a key of their own
		where = "Look it up in the audit log of the cluster: if it is not there, the request may not be from a node."
	}
	if r.Do == card.Give {
		where = "Compare it with the one in your own session of WebConf, or look it up in the audit log."
	}

	say("Requested by %s. Request number: %s. %s", r.By, r.Number(), where)
	if time.Now().After(r.Until) {
		say("By the clock of this machine, the request has expired. The node will then refuse the answer.")
	}
}

// CardSourceFlags holds the flags that locate the card that answers a request of the daemon.
type CardSourceFlags struct {
	CardFlags
	here bool
}

// AddFlags adds --reader and the flags that select a card, and returns c.
func (q *CardSourceFlags) AddFlags(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&q.here, "reader", false, "use a card in a reader of this machine")
	return q.all(c)
}

// GetCardAnswer returns a card's answer to a request, from a local reader or from pasted text.
func GetCardAnswer(a *base.App, q CardSourceFlags, r backups.CardRequest) (string, error) {
	asked, err := card.ParseRequest([]byte(r.Text))
	if err != nil {
		return "", err
	}

	if !q.here {
		if further := asked.FurtherCard(); further != "" {
			fmt.Fprintln(a.Err, base.Printable(further))
		}
		fmt.Fprintf(a.Err, "Give this request to the holder of the card, who runs \"keyferry card answer\".\nRequest number: %s\n\n%s\n", r.Number, r.Text)
		for { // after a wrong paste the request is still open, and the holder need not answer again
			text, err := readPasted(a, "the answer of the card", nil)
			if err != nil || !a.IsTerminal() {
				return string(text), err
			}
			if _, err = card.ParseAnswer(text); err == nil {
				return string(text), nil
			}
			fmt.Fprintf(a.Err, "%v\n", err)
		}
	}

	PrintCardRequest(a, asked)
	return awaitAnswer(a, q.CardFlags, asked, nil)
}

// awaitAnswer calls answerWith, and lets a user at the terminal insert the right card.
func awaitAnswer(a *base.App, q CardFlags, asked card.Asked, read map[string]bool) (string, error) {
	for {
		text, err := answerWith(a, q, asked, read)
		if !errors.Is(err, errNoCard) || !a.IsTerminal() {
			return text, err
		}
		if _, err := a.Ask(fmt.Sprintf("%v. Then press Enter. ", err)); err != nil {
			return "", err
		}
	}
}

// answerWith answers a request with a card in a reader. Of several cards, it uses the first requested one that is not in read.
func answerWith(a *base.App, q CardFlags, asked card.Asked, read map[string]bool) (text string, err error) {
	err = q.withCards(func(r *reader.Reader, cards []reader.Card) error {
		c, k, err := q.choose(cards, asked, read)
		if err != nil {
			return err
		}
		if c.State != "" {
			return fmt.Errorf("no PIN was tried on card %s: %s", base.Printable(c.Name()), c.State)
		}
		if err := c.CheckFor(k, asked); err != nil {
			return err
		}

		pin, err := promptPIN(a, c)
		if err != nil {
			return err
		}
		defer clear(pin)

		text, err = r.Answer(c, k, pin, asked, func() {
			if k.Touch {
				fmt.Fprintln(a.Err, "Touch the card if it blinks.")
			}
		})
		return err
	})

	return text, err
}

// choose finds the card and key that a request is for.
func (q CardFlags) choose(cards []reader.Card, asked card.Asked, read map[string]bool) (c reader.Card, k reader.Key, err error) {
	if len(cards) == 0 {
		return c, k, errNoCard
	}

	if asked.Do == card.Register && !asked.HandsOver() {
		if len(cards) > 1 {
			return c, k, fmt.Errorf("%d cards are inserted: name one with --card, or remove the others", len(cards))
		}
		c = cards[0]
		if q.Key == "" {
			k, err = c.ForBackups()
			return c, k, err
		}
		i := slices.IndexFunc(c.Keys, func(k reader.Key) bool { return strings.EqualFold(k.ID, q.Key) })
		if i < 0 {
			return c, k, fmt.Errorf("card %s has no EC key with the ID %s", base.Printable(c.Name()), q.Key)
		}
		return c, c.Keys[i], nil
	}

	again := false // a requested card is inserted, but has answered already
	for _, c := range cards {
		for _, k := range c.Keys {
			if wanted := asked.Names(k.Point); wanted && !read[card.Check(k.Point)] {
				return c, k, nil
			} else if wanted {
				again = true
			}
		}
	}

	if again {
		return c, k, fmt.Errorf("this card has already been read: %w", errNoCard)
	}
	if asked.Do == card.Open {
		return c, k, fmt.Errorf("the card in the reader does not open the keys in this backup; no PIN was tried: %w", errNoCard)
	}
	return c, k, fmt.Errorf("the request is not for the card in the reader; no PIN was tried: %w", errNoCard)
}

var errNoCard = errors.New("insert a card that the request is for")

// A NoAnswerError means that a card gave no answer, and others are still needed.
type NoAnswerError struct {
	Cause         error
	missing, left string // in words: how many cards are still needed, and which ones can answer
}

func (e NoAnswerError) Unwrap() error { return e.Cause }

func (e NoAnswerError) Error() string {
	return fmt.Sprintf("%v. Nothing was restored: %s still needed, of: %s", e.Cause, e.missing, e.left)
}

// CollectCards sends answers with op until the keys of a backup are open. They come from local readers or from pasted text.
func CollectCards(ctx context.Context, a *base.App, c *api.Client, op api.Op[api.AnswerCardRequest, restore.Opened],
	open restore.Opened, q CardFlags, here bool) (restore.Opened, error) {
	asked, err := card.ParseRequest([]byte(open.Cards.Text))
	if err != nil {
		return open, err
	}

	if here {
		PrintCardRequest(a, asked)
	} else {
		fmt.Fprintf(a.Err, "Smart cards protect these keys. Give the following request to the holders. "+
			"Each runs \"keyferry card answer\".\nRequest number: %s\n\n%s\n", asked.Number(), open.Cards.Text)
	}

	for open.Cards.Missing > 0 {
		fmt.Fprintf(a.Err, "%s still needed, of: %s\n", base.Count(open.Cards.Missing, "card"), base.Printable(open.Cards.Left()))
		answer, err := nextAnswer(a, q, asked, open, here)
		if err != nil {
			return open, NoAnswerError{err, base.Count(open.Cards.Missing, "card"), open.Cards.Left()}
		}

		next, err := op.Call(ctx, c, api.AnswerCardRequest{ID: open.ID, CardAnswer: api.CardAnswer{Answer: answer}})
		if err != nil {
			// If the opened backup no longer exists, another answer cannot help, so do not ask again.
			if op.Operation == api.AnswerBackupCard.Operation {
				if _, ended := api.GetOpenedBackup.Call(ctx, c, api.OpenedBackupRef{ID: open.ID}); ended != nil {
					return open, err
				}
			}
			if _, refused := errors.AsType[*api.Error](err); refused && a.IsTerminal() {
				fmt.Fprintf(a.Err, "%v\n", err)
				continue
			}
			return open, err
		}

		open = next
	}

	return open, nil
}

func nextAnswer(a *base.App, q CardFlags, asked card.Asked, open restore.Opened, here bool) (string, error) {
	if !here {
		text, err := readPasted(a, "the answer of a card", nil)
		return string(text), err
	}
	read := map[string]bool{}
	for _, share := range asked.Lock.Shares {
		for _, h := range share.Holders {
			read[card.Check(h.Point)] = open.Cards.HasRead(asked, h.Point)
		}
	}
	return awaitAnswer(a, q, asked, read)
}
