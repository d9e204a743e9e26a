// This file keeps the SO PINs of the tokens that Keyferry creates, which they need to join a domain. Each PIN is derived from a random
// key, which is stored only wrapped for the backup key.

package domains

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// passOfficer takes the key from which a node's SO PIN is derived, and wraps it for the lock to. The lock from must be the open one.
func (c ceremony) passOfficer(ctx context.Context, node string, o model.Officer, from, to hsm.Lock) (string, error) {
	wrapped, err := domainkey.Pass(ctx, c.opening, domainkey.OfficerFor(node, from.Public), o.Wrapped(), to.Public)
	if err != nil {
		return "", fmt.Errorf("the SO PIN of the token on %s: %w", node, err)
	}
	return hex.EncodeToString(wrapped), nil
}

// NewOfficer creates the SO PIN for a new token of a slot, with the form of it that the backup key opens. limit is the most
// characters that the token takes. The caller clears the PIN.
func (d *Domains) NewOfficer(ctx context.Context, label string, limit int) (code []byte, o model.Officer, err error) {
	s := d.h.State()
	text := s.Backup.KeyLock()
	lock, err := currentLock(s.Backup)
	if domain := s.Labeled(label).Domain; domain.ID != "" { // one ceremony opens both
		text = domain.Sealed.Lock
		lock, err = backups.ReadLock(text)
	}
	if err != nil {
		return nil, o, err
	}

	admin, err := d.deps.Admin()
	if err != nil {
		return nil, o, err
	}

	key, err := admin.Export(ctx)
	if err != nil {
		return nil, o, err
	}
	defer key.Close()

	wrapped, err := domainkey.Wrap(ctx, key, domainkey.OfficerFor(d.h.Name(), lock.Public))
	if err != nil {
		return nil, o, err
	}

	o = model.Officer{Lock: model.LockID(text), Key: hex.EncodeToString(wrapped)}
	if err := d.spareOfficer(ctx, label, s.Labeled(label).Domain, key, &o); err != nil {
		return nil, o, fmt.Errorf("wrapping the SO PIN for the spare code of slot %q: %w", label, err)
	}
	if s.Labeled(label).Domain.ID == "" {
		if err := d.h.Store.Put(store.Domains, officerLockRecord(o.Lock), sealedFor(s.Backup)); err != nil {
			return nil, o, fmt.Errorf("storing which backup key opens the SO PIN: %w", err)
		}
	}

	code, err = domainkey.OfficerCode(ctx, key, limit)
	return code, o, err
}

// keptOfficer opens the SO PIN that Keyferry has created for this node's token.
func (c ceremony) keptOfficer(ctx context.Context, lock hsm.Lock) ([]byte, error) {
	if err := c.confirmOfficer(); err != nil {
		return nil, err
	}
	me := c.h.Name()
	key, err := c.opening.UnwrapForRewrap(ctx, domainkey.Envelope(domainkey.OfficerFor(me, lock.Public), c.slot.Officers[me].Wrapped()))
	if err != nil {
		return nil, fmt.Errorf("the SO PIN of the token: %w", err)
	}
	defer key.Close()
	return domainkey.OfficerCode(ctx, key, c.slot.Seats[me].MaxCode)
}

// The state has no lock that was replaced while this node was apart from the cluster, or during an upgrade. So the node also keeps each
// lock for which it has wrapped the SO PIN of a slot without a domain.

func officerLockRecord(id string) string { return "officer-lock/" + id }

// officerSeal returns the lock that opens the SO PIN of this node's token. If there is none, it returns the current lock and false.
func (d *Domains) officerSeal(slot model.Slot, b model.Backup) (by model.SealedDomain, kept bool) {
	me := d.h.Name()
	if _, kept := slot.OfficerOf(me, b.KeyLock()); kept {
		return sealedFor(b), true
	}

	for _, l := range OfficerLocks(slot, b) {
		if _, kept := slot.OfficerOf(me, l.Lock); kept {
			return l, true
		}
	}

	earlier, err := store.Get[model.SealedDomain](d.h.Store, store.Domains, officerLockRecord(slot.Officers[me].Lock))
	if _, kept := slot.OfficerOf(me, earlier.Lock); err == nil && kept {
		return earlier, true
	}
	return sealedFor(b), false
}

// NeedsEarlierCode reports whether the lock by opens only with a recovery code that was replaced.
func NeedsEarlierCode(by model.SealedDomain, b model.Backup) bool {
	return !by.Cards && by.Code != b.Code.Digest()
}

// EarlierOfficers returns the nodes whose tokens have an SO PIN that Keyferry keeps, but only for an earlier backup key.
func EarlierOfficers(slot model.Slot, b model.Backup) (nodes []string) {
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		o, kept := slot.Officers[node]
		if kept && o.Serial == slot.Seats[node].Serial && o.Lock != model.LockID(b.KeyLock()) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// earlierCode verifies the code that was entered for the earlier lock of an SO PIN: its recovery code, or the spare code of that.
func (c ceremony) earlierCode(typed []byte, by model.SealedDomain) (*backup.Code, error) {
	code, digest, err := c.parse(typed, "previous recovery code")
	if err != nil {
		return nil, WrongPrevious{err}
	}

	if digest != by.Code && !isRecoverySpare(typed, by) {
		code.Clear()
		return nil, WrongPrevious{c.deps.Restores.WrongCode(c.caller.Actor, c.slot.Label,
			"the SO PIN opens only with the recovery code that has the check value "+model.CheckValue(by.Code)+", or with its spare code")}
	}
	return code, nil
}

// currentOfficers wraps the SO PINs that the open lock by has for the current backup key, so that the other tokens can join without
// earlier codes. It returns none if by is current.
func (c ceremony) currentOfficers(ctx context.Context, by model.SealedDomain) (map[string]model.Officer, error) {
	if bytes.Equal(by.Lock, c.backup.KeyLock()) {
		return nil, nil
	}

	from, err := backups.ReadLock(by.Lock)
	if err != nil {
		return nil, err
	}
	to, err := currentLock(c.backup)
	if err != nil {
		return nil, err
	}

	officers := map[string]model.Officer{}
	for node, o := range c.slot.Officers {
		if o.Lock != model.LockID(by.Lock) {
			continue
		}
		if o.Key, err = c.passOfficer(ctx, node, o, from, to); err != nil {
			return nil, err
		}
		o.Lock = model.LockID(c.backup.KeyLock())
		officers[node] = o
	}
	return officers, nil
}

// joinOlderToken lets a token join whose SO PIN is under the lock earlier, while the current lock has the domain key. An act can collect
// smart cards for only one lock, so if the earlier one needs cards, it only wraps the SO PINs for the current one.
func (c ceremony) joinOlderToken(ctx context.Context, s *state.State, q Request, begin *commands.BeginAct,
	earlier model.SealedDomain) (*restore.Opened, error) {
	code, err := c.codeOf(s, q)
	if err != nil {
		return nil, err
	}
	defer code.Clear()

	typed := q.Code // it opens the earlier lock too if only the backup key has changed since
	if NeedsEarlierCode(earlier, s.Backup) {
		typed = q.Previous
		verified, err := c.earlierCode(q.Previous, earlier)
		if err != nil {
			return nil, err
		}
		verified.Clear()
	}

	by := sealedFor(s.Backup)
	do := ceremony.joinWithEarlierCode
	if earlier.Cards {
		by = earlier
		do = ceremony.prepareJoin
	}

	lock, err := backups.ReadLock(by.Lock)
	if err != nil {
		return nil, err
	}

	if !earlier.Cards {
		c.earlier = bytes.Clone(typed)
	}

	unlocking := restore.Unlocking{Caller: c.caller, Slot: c.slot.Label, Lock: lock, Code: code, Cards: by.Cards}
	if by.Cards { // the act runs in a later request, with the last card
		c.caller = callers.Unreviewed(c.caller.Actor)
	}
	unlocking.Use = func(ctx context.Context, opening *hsm.Opening) error {
		c.running.Lock()
		defer c.running.Unlock()
		defer c.clear()

		c.opening = opening
		return c.h.Acts.DoAs(ctx, c.caller, begin, func() error { return do(c, ctx, earlier) })
	}

	waits, err := c.deps.Restores.Unlock(ctx, unlocking)
	if waits == nil { // otherwise the last card needs the earlier code
		c.clear()
	}
	return waits, err
}

// joinWithEarlierCode takes the SO PIN from the lock earlier, and the domain key from the current lock, which is open.
func (c ceremony) joinWithEarlierCode(ctx context.Context, earlier model.SealedDomain) error {
	lock, err := backups.ReadLock(earlier.Lock)
	if err != nil {
		return err
	}

	code, _, err := c.parse(c.earlier, "previous recovery code")
	if err != nil {
		return err
	}
	defer code.Clear()

	open := func(ctx context.Context, opening *hsm.Opening) (err error) {
		older := c
		older.opening = opening
		if c.officers, err = older.currentOfficers(ctx, earlier); err != nil {
			return err
		}
		c.officer, err = older.keptOfficer(ctx, lock)
		return err
	}
	if _, err := c.deps.Restores.Unlock(ctx, restore.Unlocking{Caller: c.caller, Slot: c.slot.Label, Lock: lock, Code: code, Use: open}); err != nil {
		return err
	}
	defer clear(c.officer)

	if err := c.join(ctx); err != nil {
		return err
	}
	return c.recordOfficers(ctx)
}

// prepareJoin wraps the SO PINs of the lock earlier, which is open, for the current one. It ends with a refusal, because the token has not joined.
func (c ceremony) prepareJoin(ctx context.Context, earlier model.SealedDomain) (err error) {
	if c.officers, err = c.currentOfficers(ctx, earlier); err != nil {
		return err
	}
	if err := c.recordOfficers(ctx); err != nil {
		return err
	}
	return acts.Refuse("the earlier smart cards have opened the SO PIN, but the token has not joined yet: " +
		"join again, which now needs only the current recovery code and cards")
}

// recordOfficers stores the SO PINs that the ceremony has wrapped for the current backup key.
func (c ceremony) recordOfficers(ctx context.Context) error {
	set := c.withoutSpare()
	set.Officers = c.officers
	if err := c.h.Apply(ctx, set, c.h.Self()); err != nil {
		return fmt.Errorf("recording the SO PINs of slot %q for the current backup key: %w", c.slot.Label, err)
	}
	return nil
}
