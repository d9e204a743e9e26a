// This file opens the backup key for work on a key domain, with the recovery code or with smart cards.

package restore

import (
	"context"
	"errors"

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
	Use    func(context.Context, *hsm.Opening) error
}

// Unlock opens a backup key and calls u.Use with it. If opening needs smart cards, it returns an Opened instead, and GiveCard does
// both when the last card has answered.
func (rs *Restores) Unlock(ctx context.Context, u Unlocking) (*Opened, error) {
	if u.Cards {
		return rs.unlockWithCards(ctx, u)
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

func (rs *Restores) unlockWithCards(ctx context.Context, u Unlocking) (*Opened, error) {
	s := rs.h.State()
	now := rs.h.Now().UTC()
	r := openBackup{actor: u.Caller.Actor, progress: &progress{steps: map[string]step{}},
		view: Opened{ID: model.NewID(), Until: now.Add(openBackupLife), Cluster: s.Cluster.Name, Node: rs.h.Name(), Created: now, Slots: []Slot{}}}
	request := card.Request{Until: r.view.Until, Domain: u.Slot, Backup: &card.Backup{Cluster: s.Cluster.Name, Node: rs.h.Name(), Created: now}}
	by := cardAsker{u.Caller, model.MayManageSlots, "slot/" + u.Slot, "for the key domain of slot " + u.Slot}
	var err error
	if r.cards, err = rs.collect(ctx, by, u.Lock, nil, request, holderNames(u.Lock, s.Backup)); err != nil {
		return nil, err
	}

	r.cards.use = u.Use
	rs.waiting.add(r, now)
	r.view.Cards = r.cards.view()
	return &r.view, nil
}
