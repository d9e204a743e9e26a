// This file adds a spare smart card for a person who has a card already, or replaces a lost one.

package backups

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// CardAsked returns the open request of AskCard with an ID.
func (b *Backups) CardAsked(actor model.Actor, id string) (card.Asked, error) {
	a, err := b.cardRequests.Find(id, actor.String(), b.h.Now())
	if err != nil {
		return a, acts.Refusing(&model.Error{Code: model.NotFound, Message: err.Error()})
	}
	return a, nil
}

func errSharedShare(k model.BackupCard) error {
	return acts.Refuse("since a hand-over, the card of %s has the same share as another person's: "+
		"choose the cards again first, without the former holder's", k.Holder)
}

// RegisterSpare registers the card that has answered AskCard for the holder of another, and returns it for AskCopy.
func (b *Backups) RegisterSpare(ctx context.Context, caller callers.Caller, answer []byte, original model.BackupCard) (model.BackupCard, error) {
	r, point, err := b.cardRequests.Registered(answer, caller.String(), b.h.Now())
	if err != nil {
		return model.BackupCard{}, b.h.Acts.RefuseCardAnswer(caller.Actor, err)
	}

	s := b.h.State()
	spare := model.BackupCard{Point: point, Holder: r.Holder}
	k, known := cardsByCheck(s.Backup.Cards.Known)[spare.Check()]
	if known && (k.Holder != r.Holder || k.Check() == original.Check()) {
		return spare, acts.Refuse("the card %s is already registered for %s: begin again with another card", k.Check(), k.Holder)
	}
	if known && !k.Lost {
		return k, b.checkPair(s, original, k)
	}
	if err := b.checkPair(s, original, spare); err != nil {
		return spare, err
	}
	return spare, b.h.Apply(ctx, &commands.PutBackupCard{Point: point, Holder: r.Holder}, caller)
}

// AddSpare registers a spare for the card in the parameter of, and returns the spare's check value. answer is the spare's answer to
// AskCard. If the original card opens the keys in backups, a new backup key is created, so the spare opens only later backups. If lost
// is set, the spare replaces the original. RegisterSpare is for an original that is present.
func (b *Backups) AddSpare(ctx context.Context, caller callers.Caller, answer []byte, of model.BackupCard, lost bool) (string, error) {
	r, point, err := b.cardRequests.Registered(answer, caller.String(), b.h.Now())
	if err != nil {
		return "", b.h.Acts.RefuseCardAnswer(caller.Actor, err)
	}
	if r.Holder != of.Holder {
		return "", acts.Refuse("the card %s is registered for %s now: begin again", of.Check(), of.Holder)
	}

	check := model.CardCheck(point)
	cards := b.h.State().Backup.Cards
	chosen := []string{check}
	for _, k := range cards.Known {
		switch {
		case k.Share > 0 && (!lost || k.Check() != of.Check()) && slices.ContainsFunc(cards.Known, func(other model.BackupCard) bool {
			return other.Share == k.Share && other.Holder != k.Holder && (!lost || other.Check() != of.Check())
		}): // each would get a share of their own
			return "", errSharedShare(k)
		case bytes.Equal(k.Point, point) && (k.Holder != of.Holder || k.Share > 0 || k.Check() == of.Check()):
			return "", acts.Refuse("the card %s is already registered for %s: begin again with another card", check, k.Holder)
		case k.Share > 0 && (!lost || k.Check() != of.Check()):
			chosen = append(chosen, k.Check())
		}
	}

	if _, err := b.h.Cluster.Apply(ctx, &commands.PutBackupCard{Point: point, Holder: of.Holder}, caller); err != nil {
		return "", err
	}

	if of.Share > 0 {
		if err := b.Protect(ctx, caller, cards.Need, chosen); err != nil {
			return check, fmt.Errorf("the card %s is registered, but does not open backups yet: %w", check, err)
		}
	}

	if lost {
		_, err = b.h.Cluster.Apply(ctx, &commands.RemoveBackupCard{Point: of.Point}, caller)
	}
	return check, err
}

// ReviewSpare shows what the new lock of AddSpare or CopyCard leads to, before anybody presents a card.
func (b *Backups) ReviewSpare(ctx context.Context, caller callers.Caller) error {
	s := b.h.State()
	cmd := &commands.ProtectBackups{Need: s.Backup.Cards.Need, Replaces: s.Backup.Cards.Digest(), Lock: []byte(futureLock)}
	for _, k := range s.Backup.Cards.Known {
		if k.Share > 0 {
			cmd.Cards = append(cmd.Cards, k.Point)
			cmd.Holders = append(cmd.Holders, k.Holder)
		}
	}
	return caller.Review(ctx, s, cmd)
}
