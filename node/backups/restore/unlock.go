// This file opens the backup key for work on a key domain, with the recovery code or with smart cards.

package restore

import (
	"context"
	"errors"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An Unlocking is a use of a backup key for the domain of a slot.
type Unlocking struct {
	Caller callers.Caller
	Slot   string
	Lock   hsm.Lock
	Code   *backup.Code // needed only during Unlock
	Cards  bool         // smart cards open the lock
	Shared *SharedKey   // if set, it is used instead of a request to the cards
	Use    func(context.Context, *hsm.Opening) error
}

// Unlock opens a backup key and calls u.Use with it. If opening needs smart cards, it returns an Opened instead, and GiveCard does
// both when the last card has answered.
func (rs *Restores) Unlock(ctx context.Context, u Unlocking) (*Opened, error) {
	switch {
	case u.Cards && u.Shared == nil:
		return rs.unlockWithCards(ctx, u)
	case u.Cards && u.Shared.opensDomain(u.Lock, u.Slot):
		return nil, u.Use(ctx, u.Shared.opening)
	case u.Cards:
		return nil, &NeedsCards{u.Lock, holderNames(u.Lock, rs.h.State().Backup)}
	}

	opening, err := rs.openBackupKey(ctx, u.Lock, u.Code)
	if errors.Is(err, hsm.WrongHolder) {
		return nil, rs.WrongCode(u.Caller.Actor, u.Slot, "this recovery code does not open the key domain")
	}
	if err != nil {
		return nil, err
	}
	defer opening.Close()
	return nil, u.Use(ctx, opening)
}

// WrongCode records a recovery code that is wrong for the domain of a slot, and returns the refusal.
func (rs *Restores) WrongCode(actor model.Actor, slot, why string) error {
	rs.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: actor, Act: model.NoteWrongToOpen, Object: "slot/" + slot,
		Detail: "wrong recovery code for its key domain"})
	return RefuseCode(why)
}

// RefuseCode returns a refusal that is about the entered recovery code.
func RefuseCode(why string) error { return acts.Refusing(WrongCode{errors.New(why)}) }

// newRequest returns the entry for a request to cards that has no keys of its own.
func (rs *Restores) newRequest(actor model.Actor, now time.Time) openBackup {
	view := Opened{ID: model.NewID(), Until: now.Add(openBackupLife), Cluster: rs.h.State().Cluster.Name, Node: rs.h.Name(), Created: now, Slots: []Slot{}}
	return openBackup{actor: actor, progress: &progress{steps: map[string]step{}}, view: view}
}

func (rs *Restores) unlockWithCards(ctx context.Context, u Unlocking) (*Opened, error) {
	s := rs.h.State()
	now := rs.h.Now().UTC()
	r := rs.newRequest(u.Caller.Actor, now)
	request := card.Request{Until: r.view.Until, Domain: u.Slot, Backup: &card.Backup{Cluster: s.Cluster.Name, Node: rs.h.Name(), Created: now}}
	by := cardAsker{caller: u.Caller, permission: model.MayManageSlots, object: "slot/" + u.Slot, purpose: "for the key domain of slot " + u.Slot}
	var err error
	if r.cards, err = rs.collect(ctx, by, u.Lock, nil, request, holderNames(u.Lock, s.Backup)); err != nil {
		return nil, err
	}

	r.cards.use = u.Use
	rs.waiting.add(r, now)
	r.view.Cards = r.cards.view()
	return &r.view, nil
}
