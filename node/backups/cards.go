// This file registers smart cards, and protects the keys in backups with m of n of them. A card is registered by an answer that only
// it can give. Creating a new backup key for registered cards does not need their presence.

package backups

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// cardRequestLife is the lifetime of a request to a card.
const cardRequestLife = time.Hour

// A CardRequest is a request that a user takes to the machine with the card.
type CardRequest struct {
	Text   string    `json:"request"` // the text for "keyferry card answer"
	Number string    `json:"number"`  // a number to compare with the one that this command shows
	Until  time.Time `json:"until"`
}

// AskCard creates a request to register a card for holder. The request says so if that person has cards already.
func (b *Backups) AskCard(actor model.Actor, holder string) (CardRequest, error) {
	s := b.h.State()
	now := b.h.Now().UTC()
	if err := state.Authorize(s, actor, b.h.Name(), model.MayManageBackups, ""); err != nil {
		return CardRequest{}, err
	}

	person, err := custody.FindHolder(s.Backup.Cards, holder, nil)
	if err != nil {
		return CardRequest{}, err
	}

	a, err := b.cardRequests.Register(card.Request{Cluster: s.Cluster.Name, Node: b.h.Name(), By: actor.String(), Until: now.Add(cardRequestLife),
		Holder: person.Name, Beside: person.Cards}, now)
	return CardRequest{a.Text(), a.Number(), a.Until}, err
}

// AddCard registers the card that gave this answer, and returns its check value. A card that is known keeps its holder: only a
// hand-over changes that.
func (b *Backups) AddCard(ctx context.Context, caller callers.Caller, answer []byte) (string, error) {
	r, point, err := b.cardRequests.Registered(answer, caller.String(), b.h.Now())
	if err != nil {
		return "", b.h.Acts.RefuseCardAnswer(caller.Actor, err)
	}

	cards := b.h.State().Backup.Cards
	i := cards.Find(point)
	if i >= 0 && cards.Known[i].Holder != r.Holder {
		return "", acts.Refuse("the card %s is already registered for %s: begin again with another card, or hand this one over",
			model.CardCheck(point), cards.Known[i].Holder)
	}

	if i < 0 {
		person, err := custody.FindHolder(cards, r.Holder, nil)
		if err == nil {
			err = person.CheckShown(r)
		}
		if err != nil {
			return "", err
		}
	}
	return model.CardCheck(point), b.h.Apply(ctx, &commands.PutBackupCard{Point: point, Holder: r.Holder}, caller)
}

// SetHolder records that another person has a card now.
func (b *Backups) SetHolder(ctx context.Context, caller callers.Caller, name, holder string) error {
	s := b.h.State()
	k, err := FindCard(s, name)
	if err != nil {
		return err
	}

	person, err := custody.FindHolder(s.Backup.Cards, holder, k.Point)
	if err != nil {
		return err
	}
	return b.h.Apply(ctx, &commands.PutBackupCard{Point: k.Point, Holder: person.Name}, caller)
}

// futureLock is a placeholder for the lock (the encrypted backup key) in a review, which comes before the HSM creates that key.
const futureLock = "{}"

// Protect creates a backup key that smart cards open, and uses it for later backups. cards has their check values, and need is how
// many of their holders must take part.
func (b *Backups) Protect(ctx context.Context, caller callers.Caller, need int, cards []string) error {
	s := b.h.State()
	if err := state.Authorize(s, caller.Actor, b.h.Name(), model.MayManageBackups, ""); err != nil {
		return err
	}

	cmd := &commands.ProtectBackups{Need: need, Replaces: s.Backup.Cards.Digest(), Lock: []byte(futureLock)}
	var people []string // each person has one share, which any of their cards opens
	var points [][]byte
	var copies []hsm.Copy
	for _, name := range cards {
		c, err := FindCard(s, name)
		if err != nil {
			return err
		}
		cmd.Cards = append(cmd.Cards, c.Point)
		cmd.Holders = append(cmd.Holders, c.Holder)
		if i := slices.Index(people, c.Holder); i >= 0 {
			copies = append(copies, hsm.Copy{Share: i, Point: c.Point})
			continue
		}

		if i := slices.IndexFunc(people, func(other string) bool { return custody.SameHolder(other, c.Holder) }); i >= 0 {
			return acts.Refuse("%q and %q are two spellings of one name, and would get two shares. If that is one person, choose only one of the cards. "+
				"Otherwise hand the card %s over to a name that tells them apart", people[i], c.Holder, c.Check())
		}
		people = append(people, c.Holder)
		points = append(points, c.Point)
	}

	if need < 1 || need > len(people) || len(people) > hsm.MaxShares {
		return acts.Refuse("%d of %d people cannot open the keys in backups: choose cards of up to %d people, and how many of them are needed. "+
			"Several cards of one person count as one", need, len(people), hsm.MaxShares)
	}
	if err := caller.Review(ctx, s, cmd); err != nil {
		return err
	}

	admin, err := b.deps.Admin()
	if err != nil {
		return err
	}

	lock, err := admin.MakeLock(ctx, need, points, copies...)
	if err != nil {
		return fmt.Errorf("the HSM of this node cannot create a key for backups: %w", err)
	}
	if cmd.Lock, err = spares.Encode(lock, spares.Of(spares.In(s.Backup.Cards.Lock), cmd.Cards...)); err == nil {
		err = RememberLock(b.h.Store, cmd.Lock, "", true)
	}
	if err != nil {
		return err
	}
	return b.h.Apply(ctx, cmd, caller)
}

// FindCard finds a card by its check value, with or without blanks, or else by the whole name of its holder, in any spelling.
func FindCard(s *state.State, name string) (model.BackupCard, error) {
	var found []model.BackupCard
	for _, c := range s.Backup.Cards.Known {
		if custody.HasCheck(c, name) {
			return c, nil
		}
		if custody.SameHolder(c.Holder, name) {
			found = append(found, c)
		}
	}
	switch len(found) {
	case 0:
		return model.BackupCard{}, acts.Refuse("no smart card %q is registered", name)
	case 1:
		return found[0], nil
	}
	return model.BackupCard{}, acts.Refuse("%s has several cards: name one by its check value", name)
}

// CardsView lists the smart cards for backups.
type CardsView struct {
	Need  int        `json:"need"`            // how many of those in use open the keys in backups; 0: the recovery code alone does
	Check string     `json:"check,omitempty"` // the check value of the backup key
	Set   time.Time  `json:"set,omitzero"`
	By    string     `json:"by,omitempty"`
	Cards []CardView `json:"cards"`

	Earlier []catalog.EarlierCards `json:"earlier,omitempty"` // the slots with keys whose backups need other people than new backups
}

// A CardView is a smart card that is registered for backups.
type CardView struct {
	Holder string    `json:"holder"`
	Check  string    `json:"check"`          // a check value that distinguishes it from other cards
	Used   bool      `json:"used"`           // it opens the keys in backups
	Lost   bool      `json:"lost,omitempty"` // it was reported lost
	Added  time.Time `json:"added"`
	By     string    `json:"by"`
}

// People counts the holders of the cards that open the keys in backups.
func (v CardsView) People() int {
	people := map[string]bool{}
	for _, c := range v.Cards {
		if c.Used {
			people[c.Holder] = true
		}
	}
	return len(people)
}

// Holders returns the people with a card that opens the keys in backups and is not lost.
func (v CardsView) Holders() (names []string) {
	for _, c := range v.Cards {
		if c.Used && !c.Lost && !slices.Contains(names, c.Holder) {
			names = append(names, c.Holder)
		}
	}
	return names
}

// differing returns those of some earlier cards that need other people than the current ones.
func (v CardsView) differing(earlier []catalog.EarlierCards) []catalog.EarlierCards {
	return slices.DeleteFunc(earlier, func(e catalog.EarlierCards) bool {
		return e.Need == v.Need && len(e.Holders) == len(v.Holders()) // its holders are among the current ones
	})
}

func cardsView(c model.BackupCards) CardsView {
	v := CardsView{Need: c.Need, Set: c.Set, By: c.By, Cards: []CardView{}}
	if lock, err := ReadLock(c.Lock); err == nil {
		v.Check = card.Check(lock.Public)
	}
	for _, k := range c.Known {
		v.Cards = append(v.Cards, CardView{Holder: k.Holder, Check: k.Check(), Used: k.Share > 0, Lost: k.Lost, Added: k.Added, By: k.By})
	}
	return v
}

// HolderNames returns the card holder for each share of a lock, or "" if unknown.
func HolderNames(lock hsm.Lock, known []model.BackupCard) []string {
	names := make([]string, len(lock.Shares))
	for i, s := range lock.Shares {
		j := slices.IndexFunc(known, func(c model.BackupCard) bool {
			return slices.ContainsFunc(s.Holders, func(h hsm.Holder) bool { return bytes.Equal(h.Point, c.Point) })
		})
		if j >= 0 {
			names[i] = known[j].Holder
		}
	}
	return names
}
