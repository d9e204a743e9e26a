// This file collects the answers of smart cards. If cards protect the keys in a backup, the backup key waits in the HSM until enough
// of them have answered.

package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// Cards describes the request to the smart cards, and which of them have answered.
type Cards struct {
	Need    int    `json:"need"`
	Missing int    `json:"missing"` // how many must still be read
	Text    string `json:"request"` // the text for "keyferry card answer"
	Number  string `json:"number"`  // a number to compare with the one that this command shows
	Cards   []Card `json:"cards"`
}

// Card is a card that can be read.
type Card struct {
	Holder string `json:"holder,omitempty"` // missing if the backup does not name the holder
	Check  string `json:"check"`
	Read   bool   `json:"read"`

	Spares string `json:"spares,omitempty"` // the check values of the spare cards that can answer instead, for display
}

// HasRead reports whether a card of the request has no share left to give, because it or its spare has answered.
func (c Cards) HasRead(a card.Asked, point []byte) bool {
	shares := a.SharesOf(point)
	return len(shares) > 0 && !slices.ContainsFunc(shares, func(i int) bool { return i >= len(c.Cards) || !c.Cards[i].Read })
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

// A cardRound holds a backup key that waits for cards.
type cardRound struct {
	mu    sync.Mutex
	round *card.Round
	lock  hsm.Lock
	names []string
	cards [][]string                                // for each share, the check values of the cards to present
	use   func(context.Context, *hsm.Opening) error // what GiveCard does with the backup key once it is open
	end   *time.Timer

	shared *SharedKey // instead of use: the key waits here until TakeKey

	read   acts.Act     // the act of reading a card, without its caller
	unused *card.Answer // the last answer, if it did not open the keys: its share is requested again
}

// askCards starts to open the key of a backup with smart cards.
func (rs *Restores) askCards(ctx context.Context, caller callers.Caller, b backupKeys, code *backup.Code, until time.Time,
	packages []*syncpkg.Package, drill bool) (*cardRound, error) {
	m := b.file.Manifest
	names, err := rs.holdersOf(b, code)
	if err != nil {
		return nil, err
	}

	by := cardAsker{caller: caller, permission: model.MayDrill, object: "backup/" + m.ID, purpose: "for a drill; backup " + m.ID}
	if !drill { // the first slot stands for all: Open has audited each slot, and Restore authorizes each again
		by.permission = model.MaySynchronize
		by.object = "slot/" + packages[0].Head.Header.Slot
		by.purpose = "to restore keys; backup " + m.ID
	}

	request := card.Request{Until: until, Drill: drill, Backup: new(cardBackup(m))}
	return rs.collect(ctx, by, b.lock, b.spareCards, request, names)
}

func cardBackup(m backup.Manifest) card.Backup {
	return card.Backup{Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created}
}

// holdersOf is holderNames for the lock of a backup, which may be from a time with other cards, or from another cluster.
func (rs *Restores) holdersOf(b backupKeys, code *backup.Code) ([]string, error) {
	names := holderNames(b.lock, rs.h.State().Backup)
	if !slices.Contains(names, "") {
		return names, nil
	}

	then, err := readState(b.file, code)
	if err != nil {
		return nil, err
	}
	for i, name := range backups.HolderNames(b.lock, then.Backup.Cards.Known) {
		names[i] = cmp.Or(names[i], name)
	}
	return names, nil
}

// holderNames returns the holder of each share of a lock, or "". A spare names the holder after its original was removed.
func holderNames(lock hsm.Lock, b model.Backup) []string {
	return backups.HolderNames(spares.Extend(lock, spares.Usable(b)), b.Cards.Known)
}

// cardsToPresent returns the check values of the cards for each share of a lock. A spare takes the place of a lost original.
func cardsToPresent(lock hsm.Lock, b model.Backup) [][]string {
	checks := make([][]string, len(lock.Shares))
	for i, share := range lock.Shares {
		for _, k := range spares.Cards(b, share) {
			checks[i] = append(checks[i], k.Check())
		}
	}
	return checks
}

// withSpares adds to a lock the spare cards that the state, the given files and those of a guided restore name.
func (rs *Restores) withSpares(lock hsm.Lock, files []spares.File) (hsm.Lock, error) {
	known := rs.h.State().Backup
	var given []spares.Share
	for _, f := range files {
		if _, held := spares.Held(lock, f.Shares[0].Point); held { // the backup is newer than the spare
			continue
		}
		if err := f.Check(known); err != nil {
			return lock, acts.Refusing(err)
		}
		if !slices.ContainsFunc(f.Shares, func(s spares.Share) bool { return s.Fits(lock) }) {
			return lock, acts.Refuse("the file of the spare card %s has no share of this backup's key: continue without the file, and use other cards", f.Card())
		}
		given = append(given, f.Shares...)
	}

	kept, err := spares.Kept(rs.deps.Dir)
	if err != nil { // the other cards still work
		rs.h.Log.Warn("the shares of some spare cards cannot be read: add their files to the restore again", "error", err)
	}
	return spares.Extend(lock, spares.Usable(known, given, kept)), nil
}

// A cardAsker says how a request for cards and each answer are authorized and recorded.
type cardAsker struct {
	caller          callers.Caller
	permission      model.Permission
	object, purpose string
	scope           model.Scope // the slots of a request for several
}

// collect starts a request to the cards that open a lock. It audits the request's number before anyone sees it, so that card holders
// can verify that the request comes from a node.
func (rs *Restores) collect(ctx context.Context, by cardAsker, lock hsm.Lock, files []spares.File, q card.Request, names []string) (*cardRound, error) {
	admin, err := rs.deps.Admin()
	if err != nil {
		return nil, err
	}

	if lock, err = rs.withSpares(lock, files); err != nil {
		return nil, err
	}

	q.Cluster = rs.h.State().Cluster.Name
	q.Node = rs.h.Name()
	q.By = by.caller.String()
	round, err := card.Collect(ctx, admin, lock, q)
	if err != nil {
		return nil, err
	}

	detail := fmt.Sprintf("request number %s, %s", round.Number(), by.purpose)
	ask := acts.Act{Caller: by.caller, Permission: by.permission, Name: "backup.ask-cards", Object: by.object, Detail: detail, Scope: by.scope}
	if err := rs.h.Acts.DoLocally(ctx, ask, func() error { return nil }); err != nil {
		round.Close()
		return nil, err
	}

	r := &cardRound{round: round, lock: lock, names: names, cards: cardsToPresent(lock, rs.h.State().Backup),
		read: acts.Act{Permission: by.permission, Name: "backup.read-card", Object: by.object, Detail: detail, Scope: by.scope}}

	r.mu.Lock() // the timer can fire before it is assigned
	defer r.mu.Unlock()
	r.end = time.AfterFunc(q.Until.Sub(rs.h.Now()), r.close)
	return r, nil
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
		r.use = nil
	}
	if r.shared != nil && r.shared.opening != nil {
		r.shared.Close()
	}
	r.round = nil
	r.shared = nil
}

// view returns the progress of the round. After the last card it contains no request.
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

	v.Missing = max(1, r.round.Missing())
	v.Text = r.round.Text()
	v.Number = r.round.Number()
	for i, checks := range r.cards {
		again := r.unused != nil && r.unused.Share == i
		v.Cards = append(v.Cards, Card{Holder: r.names[i], Check: checks[0], Read: r.round.Given(i) && !again,
			Spares: strings.Join(checks[1:], " or ")})
	}
	return v
}

// GiveCard accepts a card's answer to the request of Open, Unlock or AskCards. The last required card opens the backup key, and
// finishes the work of Open or Unlock.
func (rs *Restores) GiveCard(ctx context.Context, caller callers.Caller, id string, answer []byte) (Opened, error) {
	open, err := rs.waiting.find(id, caller.Actor, rs.h.Now())
	if err != nil {
		return Opened{}, err
	}

	if err := rs.takeCard(ctx, caller, open.cards, answer, func(r *cardRound, opening *hsm.Opening) error {
		if r.shared != nil {
			r.shared.opening = opening
			r.round = nil
			r.end.Reset(sharedKeyLife)
			return nil
		}

		if err := r.use(ctx, opening); err != nil {
			return err
		}
		r.round.Close()
		r.round = nil
		r.use = nil
		return nil
	}); err != nil {
		if c := hsm.CodeOf(err); c == hsm.Stale || c == hsm.Down { // no further card can succeed
			rs.waiting.drop(id)
		}
		return Opened{}, err
	}

	return rs.Opened(caller.Actor, id)
}

// CancelCards ends the actor's request of Open, Unlock, AskCards or Drill, and destroys the shares that cards have given for it.
// It reports whether there was such a request.
func (rs *Restores) CancelCards(actor model.Actor, id string) bool {
	if d, err := rs.cardDrills.find(id, actor); err == nil {
		rs.cardDrills.drop(d)
		return true
	}

	if _, err := rs.waiting.find(id, actor, rs.h.Now()); err != nil {
		return false
	}
	rs.waiting.drop(id)
	return true
}

// takeCard accepts a card's answer as an audited act. After the last required card it calls opened, which must end the round.
func (rs *Restores) takeCard(ctx context.Context, caller callers.Caller, r *cardRound, text []byte, opened func(*cardRound, *hsm.Opening) error) error {
	if r == nil {
		return acts.Refuse("this backup needs no smart cards")
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.round == nil {
		return acts.Refuse("enough smart cards have been read already")
	}

	answer, err := card.ParseAnswer(text)
	if err != nil {
		rs.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: caller.Actor, Act: model.NoteWrongCard, Object: r.read.Object,
			Detail: "malformed answer; " + r.read.Detail})
		return acts.Refusing(err)
	}

	act := r.read
	act.Caller = caller
	which := "card " + model.CardCheck(answer.Point)
	if slices.Contains(r.round.SharesOf(answer.Point), answer.Share) && r.names[answer.Share] != "" {
		which += " of " + r.names[answer.Share]
	}

	act.Detail = which + "; " + act.Detail
	return rs.h.Acts.DoLocally(ctx, act, func() error {
		opening, err := r.round.Take(ctx, text)
		if opening != nil {
			r.unused = &answer
		}
		if err != nil {
			return acts.Refusing(err)
		}
		if opening == nil {
			return nil
		}
		return opened(r, opening)
	})
}
