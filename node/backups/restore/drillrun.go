// This file tests the keys of a drill, and tells a key that cannot be restored from an HSM that is only unavailable.

package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// A drillRun holds the state of one drill.
type drillRun struct {
	preparedDrill
	rs   *Restores
	open func(context.Context) (*hsm.Opening, error)
	list *drills.List
	pr   *acts.Progress
	done int // the number of keys that have passed
}

// keys tests each key of the backup. An error means that the drill has no result.
func (r *drillRun) keys(ctx context.Context) error {
	for _, p := range r.backup.packages {
		if err := r.slot(ctx, p); err != nil {
			return fmt.Errorf("the drill has no result, because the keys of slot %q could not be tested: %w", p.Head.Header.Slot, err)
		}
	}
	return nil
}

// slot tests the keys of a package in the token of their slot. Keys that this token cannot take are tested in the admin token.
func (r *drillRun) slot(ctx context.Context, p *syncpkg.Package) error {
	slot := p.Head.Header.Slot
	me := r.rs.h.Name()
	plan := r.plan[slot]
	keys := p.Content.Keys
	admin, err := r.rs.deps.Admin()
	if err != nil {
		return err
	}
	if underWrappingKey(p) {
		return r.slotUnder(ctx, p, admin)
	}

	standIn := syncpkg.DrillToken{Slot: slot, Unproved: plan.obstacle}
	if plan.obstacle == "" {
		token, err := r.rs.deps.Slots.Token(slot)
		if err != nil {
			return err
		}

		failed, err := r.test(ctx, trial{run: r, pkg: p, admin: admin, token: token, inSlot: true}, keys, syncpkg.DrillToken{Slot: slot})
		if err != nil {
			return err
		}

		keys = nil
		for _, f := range failed {
			held := r.rs.h.State().Keys[slot][me].List().Has(f.key.Fingerprint())
			switch {
			case !unsupported(f.err) || held || r.backup.file.Manifest.Node == me: // a token must take its own keys back
				r.fail(slot, f)
			case plan.guarded:
				return r.cannotTest(f)
			default:
				standIn.Keys = append(standIn.Keys, f.key.Fingerprint())
				keys = append(keys, f.key)
				standIn.Unproved = cmp.Or(standIn.Unproved, fmt.Sprintf("its HSM cannot take them (%v): run the drill on a node that has them", f.err))
			}
		}
	}

	if len(keys) == 0 {
		return nil
	}

	failed, err := r.test(ctx, trial{run: r, pkg: p, admin: admin, token: admin}, keys, standIn)
	for _, f := range failed {
		if unsupported(f.err) {
			return r.cannotTest(f)
		}
		r.fail(slot, f)
	}
	return err
}

func (r *drillRun) fail(slot string, f failedKey) {
	r.list.Opened(slot, keysync.Result(f.key, syncpkg.Failed, nil, f.err))
}

// cannotTest returns the error that ends a drill without a result, because the HSM cannot test a key.
func (r *drillRun) cannotTest(f failedKey) error {
	return acts.Refuse("the HSM of %s cannot take the key %q (%w). %s", r.rs.h.Name(), acts.Clipped(keyforms.Label(f.key)), f.err, drillElsewhere)
}

// test runs a trial. It adds the trial's token and the keys that pass to the drill's result, and returns the keys that fail. Modules
// report a lost connection in many ways, so a key has failed only if it does so twice, and the HSMs still answer after each attempt.
func (r *drillRun) test(ctx context.Context, t trial, keys []syncpkg.Key, named syncpkg.DrillToken) ([]failedKey, error) {
	info, err := t.token.Module().Info(ctx)
	if err != nil {
		return nil, err
	}

	for _, i := range info.Tokens {
		if i.Serial == t.token.Serial {
			named.HSM = acts.Line(strings.TrimSpace(i.Manufacturer + " " + i.Model))
		}
	}

	named.Module = t.token.Module().Name()
	named.Serial = acts.Line(t.token.Serial)
	named.Unproved = acts.Line(named.Unproved)
	r.list.OpenedBy(named)

	t.named = named
	for range 2 {
		t.attempt(ctx, keys)
		if len(t.failed) == 0 {
			return nil, nil
		}
		for _, token := range []*hsm.Token{t.token, t.admin} {
			if _, err := token.Random(ctx, 1); err != nil && !errors.Is(err, hsm.Unsupported) && !token.NeedsWrappingKey(err) {
				return nil, unavailable(err)
			}
		}
		keys = nil
		for _, f := range t.failed {
			keys = append(keys, f.key)
		}
	}

	if i := slices.IndexFunc(t.failed, func(f failedKey) bool { return passing(f.err) }); i >= 0 {
		return nil, unavailable(t.failed[i].err)
	}
	return t.failed, ctx.Err()
}

func unavailable(err error) error {
	return fmt.Errorf("%w. Check that the HSM is connected and has room, and that the slot is active. Then repeat the drill", err)
}

// unsupported reports whether an HSM lacks something that a key needs.
func unsupported(err error) bool {
	return errors.Is(err, hsm.Unsupported) || errors.Is(err, rewrap.ErrNoRelay) || errors.Is(err, rewrap.ErrCannotUnwrap)
}

// passing reports whether an error is transient: it is about the present condition of a slot or its HSM, and says nothing about a key.
func passing(err error) bool {
	e, fromHSM := errors.AsType[*hsm.Error](err)
	if !fromHSM {
		return acts.IsRefusal(err) // the slot was closed meanwhile
	}
	if e.Code == hsm.Internal { // the worker itself has failed, as when the disk has no room for its journal
		return true
	}
	return tokens.Interrupted(e) || e.Code == hsm.NoToken || e.Code == hsm.NotLoggedIn || e.Code == hsm.DiskFull || hsm.Transient(e.RV)
}

// A trial opens keys of one package in one token.
type trial struct {
	run          *drillRun
	pkg          *syncpkg.Package
	admin, token *hsm.Token
	named        syncpkg.DrillToken
	inSlot       bool        // token is the slot's token; otherwise it is the admin token
	failed       []failedKey // in the last attempt
}

type failedKey struct {
	key syncpkg.Key
	err error
}

func (t *trial) fail(err error, keys ...syncpkg.Key) {
	for _, k := range keys {
		t.failed = append(t.failed, failedKey{k, err})
	}
}

// A keyTester unwraps keys under one package key, and returns their proofs.
type keyTester interface {
	Try(ctx context.Context, challenge []byte, keys []hsm.Incoming) ([]hsm.Arrived, error)
	Close()
}

// attempt opens keys once. A step that fails counts against all keys that depend on it, as it would in a restore.
func (t *trial) attempt(ctx context.Context, keys []syncpkg.Key) {
	t.failed = nil
	opening, err := t.run.open(ctx)
	if err != nil {
		t.fail(fmt.Errorf("opening the backup key in the admin token: %w", err), keys...)
		return
	}
	if underWrappingKey(t.pkg) {
		t.attemptUnder(ctx, keys)
		return
	}

	keys = t.checkDomainKey(ctx, opening, keys)
	rs := t.run.rs
	b := t.run.backup
	slot := t.pkg.Head.Header.Slot

	at := addressOf(t.pkg, b.lock)
	open := func(p *rewrap.Bundle) (keyTester, error) {
		return opening.UnwrapForRewrap(ctx, at.Envelope(*p, hsm.Ref{}))
	}
	if t.inSlot {
		transport, err := rs.transportKey(ctx, slot)
		if err != nil {
			t.fail(err, keys...)
			return
		}
		open = func(p *rewrap.Bundle) (_ keyTester, err error) {
			if p.Keys, err = rs.convertKeys(ctx, opening, b, slot, p.Keys); err != nil {
				return nil, err
			}
			return transport.Open(ctx, opening, at, *p)
		}
	}

	wanted := map[string]bool{}
	for _, k := range keys {
		wanted[k.Fingerprint()] = true
	}

	for _, p := range rewrap.Select(rewrap.Split(t.pkg.Content, backups.Receiver), func(k syncpkg.Key) bool { return wanted[k.Fingerprint()] }) {
		sent := p
		tester, err := open(&sent)
		if err != nil {
			t.fail(fmt.Errorf("passing its package key from the backup to the token: %w", err), p.Keys...)
			continue
		}
		t.prove(ctx, tester, p.Keys, sent.Keys, t.verified)
		tester.Close()
	}
}

// verified adds a key that has passed to the drill's result, and updates the progress.
func (t *trial) verified(_ syncpkg.Key, result syncpkg.KeyResult) {
	r := t.run
	r.list.Opened(t.pkg.Head.Header.Slot, result)
	r.done++
	if r.done%backups.Batch == 0 || r.done == r.total {
		r.pr.At(r.done, r.total)
	}
}

// prove has each key sign a challenge, and passes those with a valid signature to good. sent has the same keys in the form that the
// tester can unwrap.
func (t *trial) prove(ctx context.Context, tester keyTester, keys, sent []syncpkg.Key, good func(syncpkg.Key, syncpkg.KeyResult)) {
	var able []syncpkg.Key
	var incoming []hsm.Incoming
	for i, k := range keys {
		if in, err := keyforms.Incoming(sent[i]); err != nil {
			t.fail(err, k)
		} else {
			able = append(able, k)
			incoming = append(incoming, in)
		}
	}

	for batch := range slices.Chunk(incoming, backups.Batch) {
		challenge := make([]byte, 32)
		rand.Read(challenge)
		arrived, err := tester.Try(ctx, challenge, batch)
		if err != nil {
			t.fail(err, able...)
			return
		}

		for i, a := range arrived {
			switch result := keysync.Judge(able[i], challenge, a); {
			case a.Err != nil:
				t.fail(a.Err, able[i])
			case result.Result != syncpkg.Imported:
				t.fail(errors.New(result.Error), able[i])
			default:
				if a.Original {
					t.onlyAccepted(able[i])
				}
				good(able[i], result)
			}
		}

		able = able[len(batch):]
	}
}
