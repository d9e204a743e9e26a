package restoreflow

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// This file asks for smart cards, holds other steps back meanwhile, and uses the backup key that the cards have opened.

// An opening is a request for smart cards, with the steps that it serves. A person can have only one at a time: opening another backup key
// would end it, and its cards would be needed again. It is replaced, and never changed.
type opening struct {
	id    string // of the restore.Opened
	uses  cardUses
	files map[*file]string // the IDs of the backups that the key has opened; nil until the key was used
}

// covers reports whether the opening was made for a step. o may be nil.
func (o *opening) covers(s Step) bool {
	return o != nil && slices.ContainsFunc(o.uses, func(u cardUse) bool { return u.is(s) })
}

// dropOpening makes the steps of the opening ask for cards again.
func (s *session) dropOpening() { s.open = nil }

// lockOf returns the lock that smart cards open for a step, or nil if it needs no cards.
func (r *round) lockOf(s Step) []byte {
	switch sealed := r.s.Slots[s.Slot].Domain.Sealed; {
	case s.Action == Relock && sealed.Cards:
		return sealed.Lock
	case s.Action == Join && r.s.Backup.Cards.Need > 0:
		return r.s.Backup.Cards.Lock
	case s.Action == Import && s.from != nil && s.from.Level == backup.LevelCards:
		return s.from.Lock
	}
	return nil
}

// usesOf returns what a slot still needs cards for, if its next step can be taken now.
func (r *round) usesOf(s Step, slot model.Slot, missing []source) (uses cardUses) {
	switch {
	case s.State != Pending:
		return nil
	case s.Action == Relock || s.Action == Join:
		uses = domainUses(r.s.Backup, slot)
	case s.Action != Import:
		return nil
	}

	byFile, _, _ := r.importable(slot.Label, missing)
	unlocked := slices.DeleteFunc(slices.Clone(r.files), func(f *file) bool { return !r.f.hasCode(f.Domain) })
	return append(uses, importUses(slot.Label, unlocked, byFile)...)
}

// awaitNewTokens holds back the requests for cards while a person has yet to choose the code of a new token. Creating that token restarts
// the module, which forgets the answers, and its keys would need another request.
func (r *round) awaitNewTokens(steps []Step) {
	if !slices.ContainsFunc(steps, func(s Step) bool { return s.Need == NewCode }) {
		return
	}

	for i, s := range steps {
		if s.State == Pending && r.lockOf(s) != nil && !r.open.covers(s) {
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Text = s.Text + " The smart cards are asked once all new tokens have their codes."
		}
	}
}

// takeTurns holds back the steps that open a backup key, as long as an opening is in use.
func (r *round) takeTurns(steps []Step) {
	if r.open == nil {
		return
	}

	opened, err := r.m.Restores.Opened(r.actor, r.open.id)
	for i, s := range steps {
		if err != nil && r.open.covers(s) && s.State != Working { // asking again could replace a backup that the person has opened by hand
			steps[i].State = Failed
			steps[i].Need = ""
			steps[i].Problems = []string{"the request for smart cards has ended: continue to ask again"}
		}
	}

	inUse := slices.ContainsFunc(steps, func(s Step) bool { return r.open.covers(s) && s.State != Failed })
	r.answered = err == nil && opened.Cards.Missing == 0 && r.open.files == nil
	if err != nil || (!inUse && !r.answered) {
		r.open = nil
		return
	}
	if opened.Cards.Missing > 0 {
		r.cards = &opened
	}

	for i, s := range steps {
		switch own := r.open.covers(s); {
		case s.Action != Relock && s.Action != Join && s.from == nil:
		case own && r.cards != nil:
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Problems = nil
			steps[i].Text = s.Text + " This needs smart cards."
		case !own && s.State == Pending:
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Text = s.Text + " The smart cards are in use for another slot first."
		}
	}
}

// errAsked says that a step has started a request for smart cards. It is not an attempt: the step is taken with the last card.
var errAsked = errors.New("smart cards were asked")

// askIfNeeded returns the result of a step. If the step lacked only smart cards, it asks for them, also for all other steps that the same
// backup key serves.
func (r *round) askIfNeeded(ctx context.Context, s Step, result error) error {
	need, lacks := errors.AsType[*restore.NeedsCards](result)
	if !lacks {
		return result
	}

	uses, _ := r.uses.split(r.lockOf(s))
	if !slices.ContainsFunc(uses, func(u cardUse) bool { return u.is(s) }) { // the state or the codes have changed during the round
		return errors.New("the backup key that this needs has changed: continue to ask for its smart cards")
	}

	p := restore.Purposes{Domains: uses.slots(Relock, Join), Slots: uses.slots(Relock, Join, Import)}
	for _, from := range uses.files() {
		p.Backups = append(p.Backups, from.Manifest)
	}

	asked, err := r.m.Restores.AskCards(ctx, callers.Unreviewed(r.actor), need, p)
	if err != nil {
		return err
	}
	r.update(func(s *session) { s.open = &opening{id: asked.ID, uses: uses} })
	return errAsked
}

// useKey holds the ceremonies and opens the files that the cards have answered for. It then closes the backup key, so that the key never
// waits for a person or an import.
func (r *round) useKey(ctx context.Context) {
	key, err := r.m.Restores.TakeKey(r.actor, r.open.id)
	if err != nil { // a ceremony has used its own request, or the key has expired; the steps show what is left
		r.update((*session).dropOpening)
		return
	}
	defer key.Close()

	joined := false
	again := func(err error) bool { // some modules must be restarted for a new domain key, and forget the backup key then
		_, lacks := errors.AsType[*restore.NeedsCards](err)
		code := hsm.CodeOf(err)
		return lacks || (joined && (code == hsm.Stale || code == hsm.Down))
	}

	stopped := map[string]bool{}
	for _, u := range r.open.uses {
		if u.action == Import || stopped[u.slot] {
			continue
		}

		err := r.holdCeremony(ctx, key, u)
		if errors.Is(err, errAsked) { // that request has replaced this one
			return
		}
		if !again(err) {
			r.record(task{slotKey{slot: u.slot}, u.action}, attemptOf(err))
		}
		stopped[u.slot] = err != nil
		joined = joined || (err == nil && u.action == Join)
	}

	next := &opening{id: r.open.id, files: map[*file]string{}}
	for _, from := range r.open.uses.files() {
		uses := slices.DeleteFunc(slices.Clone(r.open.uses), func(u cardUse) bool { return u.from != from || stopped[u.slot] })
		if len(uses) == 0 {
			continue
		}

		opened, err := r.openFile(ctx, key, from, uses.slots(Import))
		if err == nil {
			next.files[from] = opened.ID
			next.uses = append(next.uses, uses...)
		} else if !again(err) {
			r.recordKeys(uses, attemptOf(err))
		}
	}
	r.keepOpen(next)
}

// holdCeremony relocks or joins a domain, as the state is after the earlier ceremonies.
func (r *round) holdCeremony(ctx context.Context, key *restore.SharedKey, u cardUse) error {
	now := *r
	now.s = r.m.State()
	now.key = key
	slot := now.s.Slots[u.slot]
	if !slot.OutsideDomain(r.m.Name()) { // somebody has done it by hand
		return nil
	}

	step := now.domainStep(slot)
	switch {
	case u.action == Relock && step.Action == Join: // likewise
		return nil
	case step.State != Pending || step.Action != u.action:
		return new(restore.NeedsCards) // the step says what it waits for, and asks again after that
	}
	return step.do(ctx)
}

func (r *round) recordKeys(uses cardUses, a attempt) {
	for _, u := range uses {
		for _, fp := range u.keys {
			r.record(task{slotKey{u.slot, fp}, Import}, a)
		}
	}
}

// keepOpen replaces the opening by what is left of it. If that is nothing, it closes the backups.
func (r *round) keepOpen(left *opening) {
	id := left.id
	if len(left.uses) == 0 {
		left = nil
	}

	r.update(func(s *session) {
		if s.open != nil && s.open.id == id {
			s.open = left
		}
	})
	if left == nil {
		r.m.Restores.CancelCards(r.actor, id)
	}
}
