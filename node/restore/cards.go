package restore

import (
	"cmp"
	"compress/gzip"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/syncpkg"
)

// Where smart cards protect the keys in a backup, they wait in the HSM for the answers of enough cards.

// Cards is what the cards are asked for, and which of them have answered.
type Cards struct {
	Need    int    `json:"need"`
	Missing int    `json:"missing"` // how many must still be read
	Text    string `json:"request"` // for "keyferry card answer"
	Number  string `json:"number"`  // which that shows, too
	Cards   []Card `json:"cards"`
}

// Card is a card that can be read.
type Card struct {
	Holder string `json:"holder,omitempty"` // missing where the backup does not say
	Check  string `json:"check"`
	Read   bool   `json:"read"`
}

// Left names the cards that can still be read.
func (c Cards) Left() string {
	var names []string
	for _, k := range c.Cards {
		if !k.Read {
			names = append(names, cmp.Or(k.Holder, "card "+k.Check))
		}
	}
	return strings.Join(names, ", ")
}

// A cardRound is a backup key that waits for cards, and what it is to open.
type cardRound struct {
	mu       sync.Mutex
	round    *card.Round
	lock     hsm.Lock
	names    []string
	levels   map[string]int // see backedUp
	packages []*syncpkg.Package
	end      *time.Timer
}

// askCards begins to open the backup key of a backup.
func (rs *Restores) askCards(ctx context.Context, actor cluster.Actor, b backedUp, code *backup.Code, until time.Time, packages []*syncpkg.Package, drill bool) (*cardRound, error) {
	admin, err := rs.around.Admin()
	if err != nil {
		return nil, err
	}
	s, m := rs.h.State(), b.file.Manifest
	names := backups.HolderNames(b.lock, s.Backup.Cards.Known)
	if slices.Contains(names, "") { // it may be of a time with other cards, or of another cluster
		then, err := backupState(b.file, code)
		if err != nil {
			return nil, err
		}
		for i, name := range backups.HolderNames(b.lock, then.Backup.Cards.Known) {
			names[i] = cmp.Or(names[i], name)
		}
	}
	round, err := card.Collect(ctx, admin, b.lock, card.Request{Cluster: s.Cluster.Name, Node: rs.h.Name(), By: actor.String(), Until: until, Drill: drill,
		Backup: &card.Backup{Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created}})
	if err != nil {
		return nil, err
	}
	r := &cardRound{round: round, lock: b.lock, names: names, levels: b.levels, packages: packages}
	r.end = time.AfterFunc(time.Until(until), r.close)
	return r, nil
}

// backupState reads the state in a backup.
func backupState(f *backup.File, code *backup.Code) (*cluster.State, error) {
	p, err := f.Manifest.Part(backup.KindState)
	if err != nil {
		return nil, err
	}
	r, err := f.Open(p, code)
	if err != nil {
		return nil, err
	}
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	return cluster.ReadBackup(z)
}

func (r *cardRound) close() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end.Stop()
	if r.round != nil {
		r.round.Close()
		r.packages = nil
	}
	r.round = nil
}

// view tells how far it is. After the last card there is nothing to ask any more.
func (r *cardRound) view() *Cards {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	v := &Cards{Need: r.lock.Need, Cards: []Card{}}
	if r.round == nil {
		return v
	}
	v.Missing, v.Text, v.Number = r.round.Missing(), r.round.Text(), r.round.Number()
	for i, s := range r.lock.Shares {
		v.Cards = append(v.Cards, Card{r.names[i], cluster.CardCheck(s.Holders[0].Point), r.round.Given(i)})
	}
	return v
}

// GiveCard takes the answer of a card to what Open has asked. The last card that is needed hands the keys on to the slots.
func (rs *Restores) GiveCard(ctx context.Context, actor cluster.Actor, id string, answer []byte) (Opened, error) {
	open, err := rs.waiting.find(id, actor, rs.h.Now())
	if err != nil {
		return Opened{}, err
	}
	if err := open.cards.waiting(func(r *cardRound) error {
		opening, err := r.round.Take(ctx, answer)
		if err != nil {
			return acts.Refusing(err)
		}
		if opening == nil {
			return nil
		}
		parts, err := rs.forSlots(ctx, opening, r.lock, r.packages)
		if err != nil {
			return err
		}
		for i, p := range parts {
			parts[i].level = r.levels[p.header.Slot]
		}
		rs.waiting.opened(id, parts)
		r.round.Close()
		r.round, r.packages = nil, nil
		return nil
	}); err != nil {
		return Opened{}, err
	}
	return rs.Opened(actor, id)
}

// waiting runs f while cards are missing.
func (r *cardRound) waiting(f func(*cardRound) error) error {
	if r == nil {
		return acts.Refuse("this backup needs no smart cards")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.round == nil {
		return acts.Refuse("enough smart cards have been read already")
	}
	return f(r)
}
