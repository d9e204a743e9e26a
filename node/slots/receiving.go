// This file prepares an open token to receive keys from other nodes. The token needs a transport key, for which senders wrap their
// packages. The node publishes that key and its own sealing key ("receiver keys") in a statement, which it signs with its identity
// key. To attest a token is to check its keys, and renew the statement if necessary.

package slots

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/hpke"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/syncpkg"
)

// receiverLife is the validity of a statement of receiver keys. It is renewed halfway.
const receiverLife = 365 * 24 * time.Hour

// receiverStatement caches a verified statement of receiver keys, because verifying it takes longer than listing the token.
type receiverStatement struct {
	text string
	syncpkg.ReceiverKeys
}

// isCurrent reports whether the statement is for these keys and needs no renewal.
func (k *receiverStatement) isCurrent(transport, seal []byte, now time.Time) bool {
	return bytes.Equal(k.Transport, transport) && bytes.Equal(k.Seal.Public, seal) &&
		!k.Created.After(now.Add(syncpkg.MaxSkew)) && now.Before(k.NotAfter.Add(-receiverLife/2))
}

// transportKeys returns the transport keys of a token that was just opened. It first searches for the keys that the node has
// published, so that the slot need not wait until a network HSM has sent all its objects.
func (s *opener) transportKeys(ctx context.Context, rec seatRecord, token *hsm.Token) ([]tokens.TransportKey, error) {
	progress.Stage(ctx, readingKeys)
	if token.Unread() && rec.Receiver != "" {
		keys, err := tokens.FindTransportKeys(ctx, token, append(s.sameTokenNodes(s.h.State().Slots[rec.Slot]), s.h.Name()))
		published := func(scheme, statement string) bool {
			return tokens.TransportKey{Public: tokens.Transport(keys, scheme)}.Stated() == syncpkg.StatedTransport(statement)
		}
		if err == nil && published(hsm.Scheme, rec.Receiver) && published(hsm.SchemeRSA, rec.ReceiverRSA) {
			return keys, nil
		}
	}
	return s.listTransportKeys(ctx, rec, token)
}

// listTransportKeys lists the transport keys of a token, and searches for them by name if the listing is incomplete.
func (s *opener) listTransportKeys(ctx context.Context, rec seatRecord, token *hsm.Token) ([]tokens.TransportKey, error) {
	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, err
	}
	if !objects.Incomplete {
		return tokens.TransportKeysIn(objects)
	}

	nodes := append(s.sameTokenNodes(s.h.State().Slots[rec.Slot]), s.h.Name())
	if _, err := tokens.FindTransportKeys(ctx, token, nodes); err != nil { // the listing below includes the keys that this search finds
		return nil, err
	}
	return tokens.TransportKeys(ctx, token)
}

// ensureReceiverKeys ensures that the token has a transport key, and that each of keys has a valid statement signed by the identity key.
func (s *opener) ensureReceiverKeys(ctx context.Context, t *seat, token *hsm.Token, keys []tokens.TransportKey) error {
	scheme, public, err := s.ensureTransport(ctx, t, token, keys)
	if err != nil {
		return err
	}

	pik, err := s.deps.Identity.Signer()
	if err != nil {
		return err
	}

	sealing, err := s.deps.Identity.Sealing()
	if err != nil {
		return err
	}

	s.mu.Lock()
	rec := t.rec
	now := s.h.Now()
	t.attested = now
	s.mu.Unlock()

	in := statementInputs{slot: rec.Slot, signer: pik, sealing: sealing, now: now}
	first, err := s.currentStatement(in, &t.stated, rec.Receiver, scheme, public)
	if err != nil {
		return err
	}

	w := s.deps.Wrapping(ctx, rec.Module, rec.Serial)
	w.ReceiverRSA, err = s.currentStatement(in, &t.statedRSA, rec.ReceiverRSA, syncpkg.SchemeRSA, tokens.Transport(keys, hsm.SchemeRSA))
	if err != nil {
		return err
	}

	ring, inCloud, err := token.KeyRing(ctx)
	if err != nil {
		return err
	}
	if w.Domain, w.NoDomain, err = s.proveDomain(ctx, rec.Slot, token); err != nil {
		return err
	}

	w.Family = token.Profile().Family
	if w.WrappingKey, w.NoWrappingKey, err = s.proveWrappingKey(ctx, rec, token); err != nil {
		return err
	}

	w.KeyRing = acts.Line(ring)
	if inCloud && ring == "" { // check again soon, or the token's first key would count as a separate copy on each node for a minute
		s.mu.Lock()
		t.attested = time.Time{}
		s.mu.Unlock()
	}

	// Store any change, and have the token checked again soon after it: see package tokens.
	if first == rec.Receiver && w == rec.Wrapping {
		return nil
	}

	return s.update(t, func() {
		t.rec.Receiver = first
		t.rec.Wrapping = w
		t.attested = time.Time{}
	})
}

// ensureTransport returns the scheme and the public key with which a token receives packages, and creates a transport key if it needs one.
// public is nil if the token cannot have such a key.
func (s *opener) ensureTransport(ctx context.Context, t *seat, token *hsm.Token, keys []tokens.TransportKey) (scheme string, public []byte, err error) {
	public = tokens.Transport(keys, hsm.Scheme)
	scheme = syncpkg.SchemeECDHP521
	if public == nil && s.needsNoTransport(s.recordOf(t).Slot, token) {
		scheme = syncpkg.SchemeOwner
		public = deviceName(token)
	}

	if public == nil && !token.Profile().NoOwnKeys {
		progress.Stage(ctx, "Creating the transport key")
		public, err = tokens.EnsureTransport(ctx, token, s.h.Name())
		if err != nil && !token.NeedsWrappingKey(err) {
			return "", nil, err
		}
	}
	return scheme, public, nil
}

// statementInputs holds what the statements of one slot have in common.
type statementInputs struct {
	slot    string
	signer  crypto.Signer // the node's identity key
	sealing hpke.PrivateKey
	now     time.Time
}

// currentStatement returns text if that is still a valid statement for the key public, and otherwise signs a new one. It holds s.mu while
// it uses cache.
func (s *opener) currentStatement(in statementInputs, cache *receiverStatement, text, scheme string, public []byte) (string, error) {
	if public == nil {
		return "", nil
	}

	s.mu.Lock()
	old := *cache
	s.mu.Unlock()

	var err error
	if old.text != text {
		mine := func(_, _, _ string) (*ecdsa.PublicKey, error) { return in.signer.Public().(*ecdsa.PublicKey), nil }
		if old.ReceiverKeys, err = syncpkg.VerifyReceiverKeys(text, mine, in.now); err == nil {
			old.text = text
			s.mu.Lock()
			*cache = old
			s.mu.Unlock()
		}
	}
	if err == nil && old.isCurrent(public, in.sealing.PublicKey().Bytes(), in.now) {
		return text, nil
	}

	return syncpkg.SignReceiverKeys(syncpkg.ReceiverKeys{
		Cluster: s.h.State().Cluster.ID, Node: s.h.Name(), Slot: in.slot, Scheme: scheme,
		Transport: public, Seal: syncpkg.SealKey{KEM: in.sealing.KEM().ID(), Public: in.sealing.PublicKey().Bytes()},
		Created: in.now, NotAfter: in.now.Add(receiverLife),
	}, in.signer)
}

// Restate signs the receiver keys of all open slots again, after the identity key has changed.
func (s *opener) Restate(ctx context.Context) {
	s.mu.Lock()
	seats := slices.Collect(maps.Values(s.seats))
	for _, t := range seats {
		t.attested = time.Time{}
		t.stated = receiverStatement{}
		t.statedRSA = receiverStatement{}
	}
	s.mu.Unlock()
	for _, t := range seats {
		t.changing.Lock()
		s.attest(ctx, t)
		t.changing.Unlock()
	}
}

// attestPause returns the interval at which attest lists a token: a minute, or more if the token has many keys and nothing is wrong.
// Important changes do not wait that long: see LostReceiver, Reattest and Restate. The caller holds s.mu.
func (s *opener) attestPause(t *seat) time.Duration {
	const keysPerMinute = 100
	if t.reason != "" {
		return time.Minute
	}
	keys := s.h.State().Keys[t.rec.Slot][s.h.Name()].List().Len()
	return time.Duration(1+keys/keysPerMinute) * time.Minute
}

// attest checks and renews the statement of an open slot's receiver keys, if that is due. The periodic check is needed for slots that
// stay open until the statement expires, and for an admin token that was missing and comes back. The caller holds t.changing.
func (s *opener) attest(ctx context.Context, t *seat) {
	now := s.h.Now()
	s.mu.Lock()
	slot := s.h.State().Labeled(t.rec.Slot)
	if keys := slot.Domain.ID + slot.WrappingKey().ID; keys != t.tested {
		t.tested = keys
		t.attested = time.Time{}
	}

	due := s.deps.Identity.Open() && t.state == model.Active && now.Sub(t.attested).Abs() >= s.attestPause(t)
	rec := t.rec
	if due {
		t.attested = now
	}
	s.mu.Unlock()

	if !due {
		return
	}

	mod, err := s.deps.Module(rec.Module)
	var keys []tokens.TransportKey
	if err == nil {
		keys, err = s.reopenIfEmptied(ctx, t, mod)
	}
	if err == nil {
		err = s.ensureReceiverKeys(ctx, t, mod.Token(rec.Serial), keys)
	}

	reason := s.receiveProblem(rec.Slot, err)
	s.mu.Lock()
	defer s.mu.Unlock()

	if t.state == model.Active {
		t.reason = reason
	}
}

const initializedReason = "another program has initialized the token again, so its keys are gone. " +
	"Enter its new authentication code: the keys can then be copied from other nodes, or restored from a backup"

// reopenIfEmptied returns the transport keys of a token, and reopens the token if they are gone. Another program may have initialized
// it again. Modules do not tell that to sessions that are logged in, and objects that such sessions create cannot be read later.
//
// The caller must use the returned keys: a second listing could find that the token was initialized in between, and a key would then
// be created in the stale session. The caller holds t.changing.
func (s *opener) reopenIfEmptied(ctx context.Context, t *seat, mod *hsm.Module) ([]tokens.TransportKey, error) {
	rec := s.recordOf(t)
	token := mod.Token(rec.Serial)
	keys, err := s.listTransportKeys(ctx, rec, token)
	if err != nil || len(keys) > 0 || rec.Receiver == "" || token.Profile().NoOwnKeys || s.needsNoTransport(rec.Slot, token) {
		return keys, err
	}

	s.mu.Lock()
	t.emptied = true
	s.mu.Unlock()

	if err := mod.Restart(ctx); err != nil {
		return nil, err
	}
	if open, _ := token.Holds(nil); !open {
		return nil, errors.New(initializedReason)
	}

	// Forget the statement of the lost key, so that a token that accepts no new one is not reopened each minute.
	return nil, s.update(t, func() {
		t.emptied = false
		t.rec.Receiver = ""
	})
}

// receiveProblem logs err and returns it as the reason why an open slot cannot receive packages, or "" if err is nil.
func (s *opener) receiveProblem(slot string, err error) (reason string) {
	if err == nil {
		return ""
	}
	s.h.Log.Error("this slot cannot receive packages", "slot", slot, "error", err)
	return acts.Line("it cannot receive packages: " + err.Error())
}

// LostReceiver recreates the transport key of a slot now, because another program has removed it.
func (s *opener) LostReceiver(label string) {
	s.h.Log.Warn("another program has removed the key that receives packages", "slot", label)
	s.mu.Lock()
	if t := s.seats[label]; t != nil {
		t.attested = time.Time{}
	}
	s.mu.Unlock()
	s.Nudge()
}

// Reattest makes the open slots of a module check and report their state soon.
func (s *opener) Reattest(module string) {
	s.mu.Lock()
	for _, t := range s.seats {
		if t.rec.Module == module {
			t.attested = time.Time{}
		}
	}
	s.mu.Unlock()
	s.Nudge()
}

// AttestNow is Reattest for a caller that waits until the state of one slot is checked and reported.
func (s *Slots) AttestNow(ctx context.Context, label string) {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return // Follow does it later
	}
	s.Reattest(s.recordOf(t).Module)
	s.attest(ctx, t)
	unlock()
	s.report(ctx, t)
}
