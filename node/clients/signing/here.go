package signing

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// These functions use this node's token, for the HTTPS API and for PKCS#11 clients. The error is tryElsewhereError where another node may succeed.

func (s *Signing) signHere(ctx context.Context, c model.Client, t target, r p11client.Sign) (signature []byte, err error) {
	began := time.Now()
	err = s.useKey(ctx, c, t, hsm.UseSign, func(token *hsm.Token, objects []*key) error {
		k, err := firstThat(objects, func(k *key) error { return k.checkSign(r) })
		if err != nil {
			return err
		}
		if r.Scheme == p11client.RSAPKCS1 && len(r.Data) > k.maxChosenData() && s.hidesPlaintexts(c, token, objects) {
			return fail(403, "right_denied", "the client %s may sign only digests with the key %s, because it may not decrypt with it", c.Name, k.Name())
		}

		signature, err = s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) {
			if m := k.method(r); m.Hashes != 0 {
				return token.Sign(ctx, *k.Key, m, r.Message)
			}
			return token.Sign(ctx, *k.Key, k.method(r), k.input(r))
		})
		if err == nil {
			signature, err = k.verified(r, signature)
		}
		return err
	})
	err = s.conclude(c, operation{scheme: r.Scheme, input: r.Data, result: signature}, t.Held, began, err)
	if err != nil {
		return nil, err
	}
	return signature, nil
}

func (s *Signing) decryptHere(ctx context.Context, c model.Client, t target, r p11client.Decrypt) (plain []byte, err error) {
	began := time.Now()
	err = s.useKey(ctx, c, t, hsm.UseDecrypt, func(token *hsm.Token, objects []*key) error {
		k, err := firstThat(objects, func(k *key) error { return k.checkDecrypt(r) })
		if err != nil {
			return err
		}
		if s.mayBeMaster(c.Slot, token) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "it lets all RSA keys decrypt, so none is used for that in a slot for key escrow"}
		}
		plain, err = s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return k.decrypt(ctx, token, r) })
		if errors.Is(err, hsm.BadCiphertext) {
			return errCiphertext
		}
		return err
	})
	err = s.conclude(c, operation{tally: tallyKey{decrypted: true}, scheme: r.Scheme, input: r.Data}, t.Held, began, err)
	if err != nil {
		clear(plain)
		return nil, err
	}
	return plain, nil
}

func (k *key) decrypt(ctx context.Context, token *hsm.Token, r p11client.Decrypt) ([]byte, error) {
	return token.Decrypt(ctx, *k.Key, hsm.Method{Mechanism: hsm.Mechanism(r.Scheme), Hash: r.Hash, MGFHash: r.MGFHash, Label: r.Label}, r.Data)
}

// mayBeMaster reports whether a key that decrypts could be a master escrow key that this node does not know as one. Those lack
// CKA_DECRYPT wherever the module keeps usages.
func (s *Signing) mayBeMaster(slot string, token *hsm.Token) bool {
	return token.Profile().NoUsages && s.h.State().Slots[slot].Settings.Allows(model.UseEscrow)
}

// hidesPlaintexts reports whether data may be encrypted for this key that the client must not decrypt. The client may then not have long data
// of its choice signed: see maxDigestInfo.
func (s *Signing) hidesPlaintexts(c model.Client, token *hsm.Token, objects []*key) bool {
	has := func(u hsm.Usage) bool {
		return slices.ContainsFunc(objects, func(k *key) bool { return k.Usage&u != 0 })
	}
	if has(hsm.UseDecrypt) {
		return !c.May(model.RightDecrypt) || s.mayBeMaster(c.Slot, token)
	}
	return has(hsm.UseUnwrap)
}

func (s *Signing) publicHere(ctx context.Context, c model.Client, held model.Held) (p PublicKey, err error) {
	err = s.use(ctx, c, target{Held: held}, hsm.UseSign, func(token *hsm.Token, objects []*key) error {
		k, err := firstThat(objects, func(k *key) error { return k.checkUsable(hsm.UseSign) })
		if err != nil {
			return err
		}
		chain, err := s.inTurn(ctx, c, token, func(context.Context) ([]byte, error) {
			status, err := s.certs.Status(ctx, c.Slot, held.Fingerprint)
			return []byte(status.ChainPEM()), err
		})
		p = PublicKey{held.Fingerprint, held.Label, held.ID, held.Type, k.mechanisms(),
			string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: k.Public})), string(chain)}
		return err
	})

	return p, err
}

// firstThat returns the first object of a key that passes a check, or the refusal of the first one.
func firstThat(objects []*key, check func(*key) error) (*key, error) {
	var refusal error = errMissing
	for i, k := range objects {
		err := check(k)
		if err == nil {
			return k, nil
		}
		if i == 0 {
			refusal = err
		}
	}
	return nil, refusal
}

var errMissing = &hsm.Error{Code: hsm.NoKey, Detail: "its token does not have the key"}

// slotClosedError is the reason why a slot has no token that can be used.
type slotClosedError struct{ error }

// useKey is use for an operation whose result the client gets.
func (s *Signing) useKey(ctx context.Context, c model.Client, t target, usage hsm.Usage, f func(*hsm.Token, []*key) error) error {
	if err := s.mayRecord(c); err != nil {
		return err
	}
	return s.use(ctx, c, t, usage, f)
}

// use calls f with the objects of a key on this node's token. It lists them again once if they are stale, as after a module restart.
// usage is the one that f needs.
func (s *Signing) use(ctx context.Context, c model.Client, t target, usage hsm.Usage, f func(*hsm.Token, []*key) error) error {
	token, err := s.slots.Token(c.Slot)
	if err != nil {
		return tryElsewhereError{slotClosedError{err}}
	}
	if t.temporary != nil {
		return s.failure(c, t, f(token, []*key{newKey(t.temporary)}))
	}

	state := s.h.State()
	held, has := state.Keys[c.Slot][s.h.Name()].List().Lookup(t.Fingerprint)
	if !has {
		return tryElsewhereError{errMissing}
	}
	if revoked := coverage.RevokedUsages(state, c.Slot, t.Fingerprint) & usage; revoked != 0 { // the token may still allow it, or allow it again
		return unusable("the key %q may not %s, because a client has set its attribute CKA_%s to false: use another key",
			cmp.Or(held.Label, held.Fingerprint), revoked, strings.ToUpper(revoked.String()))
	}

	cache := s.cacheFor(c.Slot)
	if token.Unread() {
		if decided, err := cache.useEarly(ctx, token, held, f); decided {
			return s.failure(c, t, err)
		}
		if err := cache.awaitListing(ctx, token); err != nil {
			return tryElsewhereError{slotClosedError{fmt.Errorf("%s is still reading the token of slot %q: %w", s.h.Name(), c.Slot, err)}}
		}
	}

	known, err := cache.get(ctx, token, nil)
	if err == nil {
		relist := func() (*tokenListing, error) { return cache.get(ctx, token, known) }
		err = hsm.RetryStale(known, relist, func(l *tokenListing) error { return f(token, l.keys()[t.Fingerprint]) }, hsm.NoKey, errBadSignature)
	}
	return s.failure(c, t, err)
}

// failure returns a refusal as it is, and any other error as tryElsewhereError.
func (s *Signing) failure(c model.Client, t target, err error) error {
	if _, refusal := errors.AsType[*Error](err); err == nil || refusal {
		return err
	}
	if !errors.Is(err, hsm.Unsupported) { // programs probe what an HSM supports
		s.h.Log.Warn("a key could not be used for a program", "client", c.Name, "slot", c.Slot, "key", t.Fingerprint, "error", err)
	}
	return tryElsewhereError{err}
}

// takeTurn runs f when the client may make one more call to the token's module. The turn lasts until the module has answered, even if
// the client is gone.
func (s *Signing) takeTurn(ctx context.Context, c model.Client, token *hsm.Token, f func(context.Context) ([]byte, error)) ([]byte, error) {
	module := token.Module().Name()
	if !s.scheduler.acquire(ctx, module, c.Name, token.Profile().Sessions()) {
		e := fail(503, "busy", "%s has too many requests for its HSM: try again in a moment, or ask another node", s.h.Name())
		e.Retry = time.Second
		return nil, e
	}
	defer s.scheduler.release(module, c.Name)
	return f(context.WithoutCancel(ctx))
}
