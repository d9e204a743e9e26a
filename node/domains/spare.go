package domains

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// Relocking a domain needs the recovery code and the smart cards for which it was sealed. A spare code is a way in if one of them is lost.
// That of the recovery code opens the same lock, unless cards are needed. A domain's own has another lock, for which the domain key and the
// SO PINs are wrapped too.

// A Spare describes the spare code of a domain, with which it can be relocked after the recovery code or a smart card is lost.
type Spare struct {
	Check   string    `json:"check"` // its check value
	Created time.Time `json:"created"`
	Lacks   []string  `json:"lacks,omitempty"` // nodes whose SO PIN Keyferry keeps, but not for this code
}

// spareOf describes the spare code of a slot's domain, if it has one. risk says what the loss of one code or card would cost.
func spareOf(s *state.State, slot model.Slot) (spare *Spare, risk string) {
	if slot.Domain.ID == "" {
		return nil, ""
	}

	if !slot.Domain.HasSpare() {
		if backups.OpensWithSpare(slot.Domain.Sealed) {
			return nil, ""
		}

		lost := "the recovery code is lost"
		if lock, err := backups.ReadLock(s.Backup.Cards.Lock); err == nil && lock.Need == len(lock.Shares) {
			lost = "the recovery code or one person's only smart card is lost"
		}
		return nil, "If " + lost + ", the private keys keep working, but cannot reach a new backup or token."
	}

	p := slot.Domain.Sealed.Spare
	spare = &Spare{Check: model.CheckValue(p.Code), Created: p.Set}
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		if o, kept := slot.OfficerOf(node, slot.Domain.Sealed.Lock); kept && !p.Opens(o) {
			spare.Lacks = append(spare.Lacks, node)
		}
	}

	if len(spare.Lacks) > 0 {
		risk = "The spare code does not open the SO PIN on " + text.And(spare.Lacks) + ". Replace the spare code to include it."
	}
	return spare, risk
}

// WrongSpare marks an error about the entered spare code.
type WrongSpare struct{ error }

func (w WrongSpare) Unwrap() error { return w.error }

// isRecoverySpare reports whether a typed code is the spare code of the recovery code for which a seal was created.
func isRecoverySpare(typed []byte, sealed model.SealedDomain) bool {
	return backups.OpensWithSpare(sealed) && backups.IsSpare(typed, sealed.Lock)
}

// withRecoverySpare returns a request to relock in which the spare code of the previous recovery code has taken that code's place.
func withRecoverySpare(q Request, d model.Domain) Request {
	if q.Step == Relock && len(q.Previous) == 0 && isRecoverySpare(q.Spare, d.Sealed) {
		q.Previous = q.Spare
		q.Spare = nil
	}
	return q
}

// checkOwnDomain refuses a domain that may be forged, for a relocking with the spare code of a recovery code. That code cannot verify
// the confirmation of the domain, so the proof is that a token of this node was in it last. A first domain has no confirmation, and needs none.
func (c ceremony) checkOwnDomain() error {
	d := c.slot.Domain
	serials := []string{c.slot.Seats[c.h.Name()].Serial}
	if err := c.checkNext(serials[0], d); err != nil || len(d.Sealed.Vouch) == 0 {
		return err
	}

	for _, t := range c.slot.Removed.Tokens {
		serials = append(serials, t.Serial)
	}

	for _, serial := range serials {
		ids, err := c.history(serial)
		if err != nil {
			return err
		}
		if len(ids) > 0 && ids[len(ids)-1] == d.ID {
			return nil
		}
	}

	return acts.Refuse("this node cannot verify the key domain of slot %q without the previous recovery code: "+
		"replace the recovery code again on a node whose token has joined it, and relock it there", c.slot.Label)
}

// shownTo says who was shown a new spare code, and for which slot.
type shownTo struct {
	actor model.Actor
	slot  string
}

// NewSpare creates a spare code for a person to write down, once that is approved. The node keeps only its digest, and nothing
// changes before the step AddSpare. The caller clears the result.
func (d *Domains) NewSpare(ctx context.Context, caller callers.Caller, label string) ([]byte, error) {
	if err := caller.InPerson(); err != nil {
		return nil, err
	}

	s := d.h.State()
	c := ceremony{Domains: d, caller: caller, slot: s.Labeled(label), backup: s.Backup}
	if _, _, err := c.authorize(ctx, s, label, Request{Step: AddSpare}); err != nil {
		return nil, err
	}

	code := backup.NewCode()
	defer code.Clear()
	written := code.Text()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shown[shownTo{caller.Actor, label}] = digestOf(written)
	return written, nil
}

// chooseSpare is choose for AddSpare and RemoveSpare. Removing opens the backup key too, to prove that the domain can still be opened without
// the spare code.
func (c ceremony) chooseSpare(ctx context.Context, s *state.State, token *hsm.Token, q Request) (step, error) {
	label := c.slot.Label
	d := c.slot.Domain
	serial := c.slot.Seats[c.h.Name()].Serial
	if token != nil {
		serial = token.Serial
	}

	switch err := c.checkNext(serial, d); {
	case err != nil:
		return step{}, err
	case !d.Opens(s.Backup):
		return step{}, mustRelock(label)
	case len(d.Sealed.Vouch) == 0 && !backups.KnowsLock(c.h.Store, s.Backup): // the ceremony would confirm that lock
		return step{}, acts.Refuse("this node cannot verify the key domain of slot %q: do this on a node whose token has joined it", label)
	case q.Step == RemoveSpare && !d.HasSpare():
		return step{}, acts.Refuse("the key domain of slot %q has no spare code", label)
	case q.Step == RemoveSpare:
		local.Show(c.caller, local.Consequence{Kind: local.Next, Subject: "Destroy the paper",
			Text: "The spare code still works with earlier copies of the cluster's data"})
		return step{do: ceremony.removeSpare, opened: true, vouches: true}, c.confirm(q, local.Keys,
			"If the recovery code or a required smart card is then lost, the private keys of slot "+label+" cannot reach a new backup or token")
	}

	return step{do: ceremony.addSpare, opened: true, vouches: true}, nil
}

// typedSpare verifies the entered spare code: the one that was shown for AddSpare, and otherwise that of the domain. It sets its voucher.
func (c *ceremony) typedSpare(step string) (*backup.Code, error) {
	d := c.slot.Domain
	p := c.slot.Domain.Sealed.Spare
	why := "this is not the spare code of this domain, which has the check value " + model.CheckValue(p.Code)
	want := p.Code
	if step == AddSpare {
		c.mu.Lock()
		want = c.shown[shownTo{c.caller.Actor, c.slot.Label}]
		why = "this is not the spare code that was shown last: compare it with your paper, or create another"
		c.mu.Unlock()
		if want == "" {
			return nil, acts.Refuse("no new spare code waits to be confirmed by you on node %s: create one first", c.h.Name())
		}
	}

	code, digest, err := c.parse(c.spare, "spare code")
	if err != nil {
		return nil, WrongSpare{err}
	}

	switch c.spareVoucher, err = domainkey.NewVoucher(code, c.slot.Label); {
	case err != nil:
	case digest != want:
		err = WrongSpare{c.deps.Restores.WrongCode(c.caller.Actor, c.slot.Label, why)}
	case step == Relock && c.spareVoucher.Check(d.ID, p.Lock, p.Key, p.Vouch) != nil:
		err = acts.Refuse("the spare code does not confirm this domain, so a node may have forged it: find out who has recorded it")
	default:
		return code, nil
	}

	code.Clear()
	return nil, err
}

// confirmedSpare returns the voucher of a domain's spare code, or nil unless that code is genuine. It is genuine if the voucher of one of the
// recovery codes opens its link, and the spare code's own HMAC over the seal is right.
func confirmedSpare(d model.Domain, codes ...domainkey.Voucher) domainkey.Voucher {
	p := d.Sealed.Spare
	for _, code := range codes {
		if v, err := code.Linked(p.Link, p.Code); err == nil && v.Check(d.ID, p.Lock, p.Key, p.Vouch) == nil {
			return v
		}
	}
	return nil
}

// sealSpare wraps a domain key for the lock of the ceremony's spare code, and lets both codes confirm the result.
func (c ceremony) sealSpare(ctx context.Context, p model.SpareSeal, domain string, key *hsm.Export) (model.SpareSeal, error) {
	lock, err := backups.ReadLock(p.Lock)
	if err == nil {
		p.Key, err = domainkey.Wrap(ctx, key, domainkey.For(domain, lock.Public))
	}
	if err != nil {
		return p, fmt.Errorf("wrapping the domain key of slot %q for the spare code: %w", c.slot.Label, err)
	}
	p.Vouch = c.spareVoucher.Vouch(domain, p.Lock, p.Key)
	p.Link, err = c.voucher.Link(c.spareVoucher, p.Code)
	return p, err
}

// withoutSpare returns the command that records the domain without a spare code. Its seal is confirmed by the recovery code, which ends the
// offer of the domain key to other nodes.
func (c ceremony) withoutSpare() *commands.SetDomain {
	d := c.slot.Domain
	d.Sealed.Carried, d.Sealed.Spare = nil, model.SpareSeal{Set: d.Sealed.Spare.Set}
	d.Sealed.Vouch = c.voucher.Vouch(d.ID, d.Sealed.Lock, d.Sealed.Key)
	return &commands.SetDomain{Slot: c.slot.Label, ID: d.ID, Replaces: d.ID, By: c.caller.Actor, Sealed: d.Sealed, Officers: map[string]model.Officer{}}
}

func (c ceremony) removeSpare(ctx context.Context) error {
	return c.h.Apply(ctx, c.withoutSpare(), c.h.Self())
}

// addSpare wraps the domain key and the SO PINs, which the open backup key has, for the spare code that was typed back.
func (c ceremony) addSpare(ctx context.Context) error {
	code, err := c.typedSpare(AddSpare)
	if err != nil {
		return err
	}
	defer code.Clear()

	set := c.withoutSpare()
	p := model.SpareSeal{Code: digestOf(c.spare), Set: set.Sealed.Spare.Set}
	if p.Lock, err = c.deps.MakeLock(ctx, code); err != nil {
		return err
	}

	from, err := backups.ReadLock(set.Sealed.Lock)
	to, other := backups.ReadLock(p.Lock)
	if err := errors.Join(err, other); err != nil {
		return err
	}

	key, err := domainkey.Open(ctx, c.opening, set.ID, from.Public, set.Sealed.Key)
	if err != nil {
		return fmt.Errorf("opening the domain key of slot %q: %w", c.slot.Label, err)
	}
	defer key.Close()

	if set.Sealed.Spare, err = c.sealSpare(ctx, p, set.ID, key); err != nil {
		return err
	}

	for node, o := range c.slot.Officers {
		if o.Lock != model.LockID(set.Sealed.Lock) {
			continue
		}
		o.SpareLock = model.LockID(p.Lock)
		if o.SpareKey, err = c.passOfficer(ctx, node, o, from, to); err != nil {
			return err
		}
		set.Officers[node] = o
	}

	try := func(ctx context.Context, opening *hsm.Opening) error {
		key, err := domainkey.Open(ctx, opening, set.ID, to.Public, set.Sealed.Spare.Key)
		if err == nil {
			key.Close()
		}
		return err
	}

	if _, err := c.deps.Restores.Unlock(ctx, restore.Unlocking{Caller: c.caller, Slot: set.Slot, Lock: to, Code: code, Use: try}); err != nil {
		return fmt.Errorf("testing the spare code of slot %q: %w", set.Slot, err)
	}
	if err := c.h.Apply(ctx, set, c.h.Self()); err != nil {
		return err
	}

	c.withdraw(set.Slot)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.shown, shownTo{c.caller.Actor, set.Slot})
	return nil
}

// A token is created without the recovery code, so its SO PIN is wrapped for a spare code that root on another node may have forged. The node
// remembers which spare code that was, and the token joins no domain until a recovery code has confirmed that code.

func unconfirmedRecord(label string) string { return "spare/" + label }

// spareOfficer wraps the key of a new SO PIN for the spare code of a domain, if it has one.
func (d *Domains) spareOfficer(ctx context.Context, label string, domain model.Domain, key *hsm.Export, o *model.Officer) error {
	if !domain.HasSpare() {
		return d.h.Store.Drop(store.Domains, unconfirmedRecord(label))
	}

	lock, err := backups.ReadLock(domain.Sealed.Spare.Lock)
	if err != nil {
		return err
	}

	wrapped, err := domainkey.Wrap(ctx, key, domainkey.OfficerFor(d.h.Name(), lock.Public))
	if err != nil {
		return err
	}

	o.SpareLock = model.LockID(domain.Sealed.Spare.Lock)
	o.SpareKey = hex.EncodeToString(wrapped)
	return d.h.Store.Put(store.Domains, unconfirmedRecord(label), domain)
}

// confirmOfficer refuses a token whose SO PIN was wrapped for a spare code that the ceremony cannot confirm.
func (c ceremony) confirmOfficer() error {
	then, err := store.Get[model.Domain](c.h.Store, store.Domains, unconfirmedRecord(c.slot.Label))
	current := c.spareVoucher != nil && slices.Equal(then.Sealed.Spare.Lock, c.slot.Domain.Sealed.Spare.Lock)
	switch {
	case errors.Is(err, store.ErrAbsent):
		return nil
	case err != nil:
		return err
	case !current && confirmedSpare(then, c.voucher) == nil:
		return acts.Refuse("the SO PIN of this token opens with a spare code (check value %s) that the recovery code does not confirm. "+
			"Find out who has recorded that, and replace or remove it. Then delete this token, and create it again", model.CheckValue(then.Sealed.Spare.Code))
	}
	return c.h.Store.Drop(store.Domains, unconfirmedRecord(c.slot.Label))
}
