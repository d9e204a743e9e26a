package domains

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// This file has the steps on the token. They run within an act that the cluster has authorized for a domain.

// A ceremony holds what the steps need.
type ceremony struct {
	*Domains
	caller  callers.Caller
	slot    model.Slot        // as it was when the ceremony began
	backup  model.Backup      // also as it was then, so that the lock that was verified is the one that is used
	officer []byte            // the SO PIN
	mark    bool              // no SO PIN is used: a person marks the key as trusted afterwards, with the HSM's tool
	opening *hsm.Opening      // the backup key; nil where none was opened
	voucher domainkey.Voucher // confirms seals in the name of the current recovery code; nil unless that was entered

	invited  []string                 // the nodes to which a first domain's key is offered
	officers map[string]model.Officer // SO PINs of older tokens, wrapped for the current backup key
	earlier  []byte                   // for a joining token: the code that opens its SO PIN if an earlier lock has that

	spare        []byte            // the spare code as it was entered, if it was
	spareVoucher domainkey.Voucher // nil unless the spare code is known to be genuine
}

func (c ceremony) clear() { clear(c.officer); clear(c.spare); clear(c.earlier) }

// opened returns the seal that a relocking opens: that of the spare code if one was entered, and otherwise the ordinary one. The function
// returns the copy of a stored SO PIN that is wrapped for the same lock.
func (c ceremony) opened() (model.SealedDomain, func(model.Officer) model.Officer) {
	sealed := c.slot.Domain.Sealed
	if len(c.spare) > 0 {
		return model.SealedDomain{Lock: sealed.Spare.Lock, Key: sealed.Spare.Key}, model.Officer.ForSpare
	}
	return sealed, func(o model.Officer) model.Officer { return o }
}

// currentLock returns the lock of the backup key, for which a new domain is wrapped.
func currentLock(b model.Backup) (hsm.Lock, error) {
	if len(b.KeyLock()) == 0 {
		return hsm.Lock{}, acts.Refuse("a key domain opens only with the recovery code, and the cluster has none yet: create it first (\"keyferry backup code\")")
	}
	return backups.ReadLock(b.KeyLock())
}

// sealedFor begins a seal for the current backup key. It does not have the wrapped domain key yet.
func sealedFor(b model.Backup) model.SealedDomain {
	return model.SealedDomain{Lock: b.KeyLock(), Cards: b.Cards.Need > 0, Code: b.Code.Digest()}
}

// begin tests the token, and logs its security officer in if it has the SO PIN.
func (c ceremony) begin(ctx context.Context) (*hsm.Token, *hsm.Ceremony, error) {
	token, err := c.deps.Slots.Token(c.slot.Label)
	if err != nil {
		return nil, nil, err
	}
	if err := token.In("").ProveDomain(ctx); err != nil {
		return nil, nil, acts.Refuse("this HSM cannot be in a key domain: %w", err)
	}
	if c.mark {
		session, err := token.UserCeremony(ctx)
		return token, session, err
	}
	session, err := token.Ceremony(ctx, c.officer)
	return token, session, explain(err)
}

// create gives the slot a new domain, and this node's token its key.
func (c ceremony) create(ctx context.Context) error {
	lock, err := currentLock(c.backup)
	if err != nil {
		return err
	}

	token, session, err := c.begin(ctx)
	if err != nil {
		return err
	}

	kept := false
	defer func() {
		if !kept {
			session.Close()
		}
	}()

	key, err := session.Generate(ctx)
	if err != nil {
		return fmt.Errorf("generating the domain key of slot %q: %w", c.slot.Label, err)
	}

	set := &commands.SetDomain{Slot: c.slot.Label, Replaces: c.slot.Domain.ID, By: c.caller.Actor, Sealed: sealedFor(c.backup), Officers: c.officers}
	if set.ID, err = key.Domain(ctx); err != nil {
		return fmt.Errorf("computing the check value of the domain key of slot %q: %w", c.slot.Label, err)
	}
	if set.Sealed.Key, err = domainkey.Wrap(ctx, key, domainkey.For(set.ID, lock.Public)); err != nil {
		return fmt.Errorf("wrapping the domain key of slot %q for the backup key: %w", c.slot.Label, err)
	}
	if c.voucher != nil {
		set.Sealed.Vouch = c.voucher.Vouch(set.ID, set.Sealed.Lock, set.Sealed.Key)
	}

	old := c.slot.Domain
	set.Sealed.Spare.Set = old.Sealed.Spare.Set
	// The spare code carries over to the new domain only if it is genuine, and this node accepts the domain that is replaced.
	if c.spareVoucher != nil && c.checkNext(token.Serial, old) == nil {
		if set.Sealed.Spare, err = c.sealSpare(ctx, old.Sealed.Spare, set.ID, key); err != nil {
			return err
		}
	}

	own := domainkey.For(set.ID, session.Public)
	wrapped, err := domainkey.Wrap(ctx, key, own)
	if err == nil { // first on the token: a key that the cluster does not record is harmless, and the next ceremony removes it
		err = session.Store(ctx, set.ID, domainkey.Envelope(own, wrapped))
	}
	if err != nil {
		return explain(fmt.Errorf("storing the domain key of slot %q on its token: %w", c.slot.Label, err))
	}
	// Without the recovery code, the ceremony stays open so that the other nodes can take the key from it; see offers.go.
	if kept = c.voucher == nil; kept { // before other nodes can learn of the domain
		c.offer(c.slot.Label, set.ID, c.invited, session, key)
	}
	if _, err := c.h.Cluster.Apply(ctx, set, c.h.Self()); err != nil && !errors.Is(err, model.Behind) {
		c.withdraw(c.slot.Label)
		return fmt.Errorf("recording the domain of slot %q: %w", c.slot.Label, err)
	}

	if err := c.trustLock(set.Sealed); err != nil {
		return fmt.Errorf("storing which backup key opens the domain of slot %q: %w", c.slot.Label, err)
	}
	return c.stored(ctx, token, set.ID)
}

// join gives this node's token the key of the slot's domain: from the open backup key, or else from the node that has just created it.
func (c ceremony) join(ctx context.Context) error {
	d := c.slot.Domain
	token, session, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer session.Close()

	wrapped, err := c.fetch(ctx, session.Public)
	if err == nil {
		err = session.Store(ctx, d.ID, domainkey.Envelope(domainkey.For(d.ID, session.Public), wrapped))
	}
	if err != nil {
		return explain(fmt.Errorf("storing the domain key of slot %q on its token: %w", c.slot.Label, err))
	}
	if err := c.trustLock(d.Sealed); err != nil {
		return fmt.Errorf("storing which backup key opens the domain of slot %q: %w", c.slot.Label, err)
	}
	return c.stored(ctx, token, d.ID)
}

// fetch returns the domain key, wrapped for transport. It comes from the open backup key, or else from the node that offers it.
func (c ceremony) fetch(ctx context.Context, transport []byte) ([]byte, error) {
	d := c.slot.Domain
	if c.opening == nil {
		return c.take(ctx, c.slot, transport)
	}
	lock, err := backups.ReadLock(d.Sealed.Lock)
	if err != nil {
		return nil, err
	}
	return domainkey.Pass(ctx, c.opening, domainkey.For(d.ID, lock.Public), d.Sealed.Key, transport)
}

// reportTimeout bounds the wait for the cluster to learn that a token has joined.
const reportTimeout = 10 * time.Second

// stored ends a ceremony that has stored the key of a domain. If a person has yet to mark that key as trusted, the token stays outside the
// domain and reports why.
func (c ceremony) stored(ctx context.Context, token *hsm.Token, domain string) error {
	if !c.mark {
		return c.finish(ctx, token, domain)
	}
	label := c.slot.Label
	if err := c.joined(token.Serial, domain); err != nil { // now, because any later test of the token can find the mark
		return fmt.Errorf("storing that token %s has joined the domain: %w", token.Serial, err)
	}
	acts.AwaitState(ctx, c.h.Cluster, reportTimeout, func(s *state.State) bool { return s.Slots[label].Domain.ID == domain })
	c.deps.Slots.AttestNow(ctx, label)
	return c.deps.Keys.Look(ctx, label)
}

// finish removes earlier domain keys from a token that has the current one, and tests that no private key can be taken from it.
func (c ceremony) finish(ctx context.Context, token *hsm.Token, domain string) error {
	label := c.slot.Label
	token = token.In(domain)
	mod, err := c.deps.Slots.Module(label)
	if err != nil {
		return err
	}

	err = token.DropOtherDomains(ctx)
	if (errors.Is(err, hsm.NoDomainKey) || errors.Is(err, hsm.Unmarked)) && mod.Restart(ctx) == nil { // some modules see changes only then
		err = token.DropOtherDomains(ctx)
	}
	if err == nil {
		err = errors.Join(c.joined(token.Serial, domain), token.ProveDomain(ctx))
	}

	acts.AwaitState(ctx, c.h.Cluster, reportTimeout, func(s *state.State) bool { return s.Slots[label].Domain.ID == domain })
	c.deps.Slots.Reattest(mod.Name())
	if err != nil {
		return fmt.Errorf("testing the domain key of slot %q: %w", label, err)
	}

	acts.AwaitState(ctx, c.h.Cluster, reportTimeout, func(s *state.State) bool { return !s.Slots[label].OutsideDomain(c.h.Name()) })
	c.protect(ctx, label)
	return nil
}

// relock wraps the domain key and the SO PINs, which the previous backup key or the spare code opens, for the current backup key.
func (c ceremony) relock(ctx context.Context) error {
	d := c.slot.Domain
	to, err := currentLock(c.backup)
	if err != nil {
		return err
	}

	sealed, formOf := c.opened()
	from, err := backups.ReadLock(sealed.Lock)
	if err != nil {
		return err
	}

	set := &commands.SetDomain{Slot: c.slot.Label, ID: d.ID, Replaces: d.ID, By: c.caller.Actor, Officers: map[string]model.Officer{},
		Sealed: sealedFor(c.backup)}
	if set.Sealed.Key, err = c.passDomain(ctx, sealed.Key, from, to); err != nil {
		return fmt.Errorf("wrapping the domain key of slot %q for the current backup key: %w", c.slot.Label, err)
	}

	set.Sealed.Vouch = c.voucher.Vouch(d.ID, set.Sealed.Lock, set.Sealed.Key)
	set.Sealed.Spare = d.Sealed.Spare
	if c.spareVoucher != nil {
		if set.Sealed.Spare.Link, err = c.voucher.Link(c.spareVoucher, d.Sealed.Spare.Code); err != nil {
			return err
		}
	}

	for node, o := range c.slot.Officers {
		if formOf(o).Lock != model.LockID(sealed.Lock) {
			continue
		}
		if o.Key, err = c.passOfficer(ctx, node, formOf(o), from, to); err != nil {
			return err
		}
		o.Lock = model.LockID(set.Sealed.Lock)
		set.Officers[node] = o
	}

	return c.h.Apply(ctx, set, c.h.Self())
}

// passDomain wraps the domain key, which the open lock from has, for the lock to. It verifies the key by its check value, because the
// spare code of a recovery code confirms no seal.
func (c ceremony) passDomain(ctx context.Context, wrapped []byte, from, to hsm.Lock) ([]byte, error) {
	id := c.slot.Domain.ID
	key, err := domainkey.Open(ctx, c.opening, id, from.Public, wrapped)
	if err != nil {
		return nil, err
	}
	defer key.Close()
	return domainkey.Wrap(ctx, key, domainkey.For(id, to.Public))
}

// Enter is the end of the act that has created a token for a domain, while its SO PIN is known. The token creates the domain, or joins
// one that was just created. Otherwise it stays outside, which the slot shows. nodes may take the key of a new domain without the
// recovery code; nil stands for all members.
func (d *Domains) Enter(ctx context.Context, caller callers.Caller, label string, officer []byte, nodes []string) error {
	d.running.Lock()
	defer d.running.Unlock()
	c := ceremony{Domains: d, caller: caller, slot: d.h.State().Slots[label], backup: d.h.State().Backup, officer: officer, invited: nodes}
	if nodes == nil {
		c.invited = slices.Collect(maps.Keys(d.h.State().Nodes))
	}

	if err := c.confirmOfficer(); acts.IsRefusal(err) { // that takes the recovery code
		return nil
	} else if err != nil {
		return err
	}

	if c.slot.Domain.ID == "" {
		err := c.create(ctx)
		// If another node has created the domain in the meantime, this token joins that one instead.
		if c.slot = d.h.State().Slots[label]; err == nil || c.slot.Domain.ID == "" || c.slot.Domain.Node == d.h.Name() {
			return err
		}
	}

	if c.slot.Seats[d.h.Name()].Waits || !d.mayTake(c.slot.Domain) {
		return nil
	}
	if err := c.join(ctx); !errors.Is(err, errNoOffer) {
		return err
	}
	return nil
}
