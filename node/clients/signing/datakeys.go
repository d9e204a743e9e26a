package signing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// This file serves the operations with which PKCS#11 clients get and protect data keys, their own short-lived keys for encrypting data: ECDH,
// and wrapping and unwrapping under an AES key of the token.

func (s *Signing) deriveForAgent(ctx context.Context, caller p11client.Caller, r p11client.Derive) (p11client.Data, error) {
	c, err := s.Admit(caller, p11client.RightDerive)
	if err != nil {
		return p11client.Data{}, err
	}

	o := operation{tally: tallyKey{operation: model.Agreements}, scheme: p11client.ECDH, input: r.Point}
	return s.useForData(ctx, c, r.Key, hsm.UseDerive, o, func(token *hsm.Token, objects []*key) ([]byte, error) {
		k, err := firstThat(objects, (*key).checkDerive)
		if err != nil {
			return nil, err
		}
		secret, err := s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return token.Derive(ctx, *k.Key, r.Point) })
		if errors.Is(err, hsm.BadInput) {
			err = invalid("the other public key is not an uncompressed point on %s", k.Curve)
		}
		return secret, err
	})
}

const curvesToDerive = "clients derive only on curves of 256 or 384 bits, so create a key on P-256 or P-384"

// deriveWarning says why a client that is meant to derive with a key cannot, if that is so.
func deriveWarning(s *state.State, c model.Client, h model.Held, name string) string {
	derives := coverage.Derives(s, c.Slot, h.Fingerprint)
	may := c.May(model.RightDerive)
	// A key that cannot derive needs no warning if the client can use it in another way, unless it is the only key that the client names.
	otherUse := h.Class == model.SecretKey || c.May(model.RightSign) || (c.May(model.RightDecrypt) && strings.HasPrefix(h.Type, pubkey.RSA))
	switch {
	case !may && !c.May(model.RightDecrypt): // the client is not meant to derive
	case derives && !p11client.DerivesOn(h.Type):
		return fmt.Sprintf("the key %q has the type %s: %s", name, h.Type, curvesToDerive)
	case derives && !may:
		return fmt.Sprintf("the EC key %q decrypts by ECDH: that needs a PKCS#11 client with the right %q", name, model.RightDerive)
	case !derives && may && (!otherUse || len(c.Keys) == 1):
		return fmt.Sprintf("the key %q cannot derive: create an EC key that is also for decryption", name)
	}
	return ""
}

func (k *key) checkDerive() error {
	if k.Type != pubkey.EC || k.Usage&hsm.UseDerive == 0 {
		return unusable("the key %s is not an EC key with CKA_DERIVE: create one that is also for decryption", k.Name())
	}
	if !p11client.DerivesOn(k.Curve) {
		return unusable("the key %s is on %s: %s", k.Name(), k.Curve, curvesToDerive)
	}
	if err := k.checkUsable(hsm.UseDerive); err != nil {
		return err
	}
	return k.checkMechanism(p11client.ECDH)
}

func (s *Signing) wrapForAgent(ctx context.Context, caller p11client.Caller, r p11client.Wrap) (p11client.Data, error) {
	c, err := s.Admit(caller, p11client.RightWrap)
	if err != nil {
		return p11client.Data{}, err
	}

	t, err := s.byFingerprint(c, r.Key)
	if err != nil {
		return s.refuse(c, err)
	}

	denied := fail(403, "key_denied", "a client can wrap only its own AES session keys, and never a key of the token")
	if t.temporary == nil || t.temporary.Type != hsm.AES {
		return s.refuse(c, denied)
	}

	return s.useWrapping(ctx, c, r.Under, hsm.UseWrap, operation{tally: tallyKey{operation: model.Wrappings}, scheme: r.Scheme},
		func(ctx context.Context, token *hsm.Token, wrapping hsm.Key) ([]byte, error) {
			key, released := s.Release(c, r.Key)
			if !released {
				return nil, denied
			}
			return token.WrapDataKey(ctx, wrapping, hsm.Mechanism(r.Scheme), key)
		})
}

func (s *Signing) unwrapForAgent(ctx context.Context, caller p11client.Caller, r p11client.Unwrap) (p11client.Data, error) {
	c, err := s.Admit(caller, p11client.RightWrap)
	if err != nil {
		return p11client.Data{}, err
	}
	if err := r.Key.Check(); err != nil {
		return s.refuse(c, err)
	}

	o := operation{tally: tallyKey{operation: model.Unwrappings}, scheme: r.Key.Scheme, input: r.Key.Bytes}
	var op hsm.SecretOp
	if r.Use != nil {
		o.then = r.Use.Scheme
		defer clear(r.Use.Data)
		if err := r.Use.Check(); err != nil {
			return s.refuse(c, err)
		}
		if op = secretOp(*r.Use); op.Mechanism == hsm.HMAC {
			return s.refuse(c, invalid("an unwrapped key only encrypts and decrypts"))
		}
	}

	return s.useWrapping(ctx, c, r.Key.Under, hsm.UseUnwrap, o,
		func(ctx context.Context, token *hsm.Token, wrapping hsm.Key) ([]byte, error) {
			result, err := token.UseDataKey(ctx, wrapping, hsm.Mechanism(r.Key.Scheme), r.Key.Bytes, op)
			if errors.Is(err, hsm.BadWrapped) || errors.Is(err, hsm.BadCiphertext) {
				err = errCiphertext
			}
			return result, err
		})
}

// useWrapping calls f with a wrapping key.
func (s *Signing) useWrapping(ctx context.Context, c model.Client, fingerprint string, use hsm.Usage, o operation,
	f func(context.Context, *hsm.Token, hsm.Key) ([]byte, error)) (p11client.Data, error) {
	if o.scheme != p11client.AESKW && o.scheme != p11client.AESKWP {
		return s.refuse(c, invalid("keys are wrapped by RFC 3394 or RFC 5649, not with %.20q", o.scheme))
	}

	return s.useForData(ctx, c, fingerprint, use, o, func(token *hsm.Token, objects []*key) ([]byte, error) {
		k, err := firstThat(objects, func(k *key) error {
			if k.Type != hsm.AES || len(k.Check) == 0 || k.Usage&use == 0 {
				return unusable("the key %s is not an AES key that may %s: %s", k.Name(), use, createWrapping)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}

		// Any object with the same value counts, here or on another node.
		if !coverage.OnlyWraps(s.h.State(), c.Slot, fingerprint) || slices.ContainsFunc(objects, func(k *key) bool { return k.Usage&hsm.OpensWrapped != 0 }) {
			return nil, unusable("the key %s may also encrypt, decrypt or derive, which could reveal what it wraps: %s", k.Name(), createWrapping)
		}
		return s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return f(ctx, token, *k.Key) })
	})
}

const createWrapping = "create a key of the type aes-256-wrap"

// useForData authorizes a key, calls f with its objects if the token has passed the test of the mechanism, and counts the result.
func (s *Signing) useForData(ctx context.Context, c model.Client, fingerprint string, use hsm.Usage, o operation,
	f func(*hsm.Token, []*key) ([]byte, error)) (result p11client.Data, err error) {
	t, err := s.byFingerprint(c, fingerprint)
	if err != nil {
		return s.refuse(c, err)
	}

	m := hsm.Mechanism(o.scheme)
	began := time.Now()
	err = s.useKey(ctx, c, t, use, func(token *hsm.Token, objects []*key) error {
		passed, err := s.cacheFor(c.Slot).trial.result(ctx, token)
		if err != nil {
			return err
		}
		if !slices.Contains(passed, m) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "it has not passed the test of " + string(m)}
		}
		result.Bytes, err = f(token, objects)
		return err
	})
	if o.tally.operation == model.Wrappings { // the other results are secret
		o.result = result.Bytes
	}
	err = s.conclude(c, o, t.Held, began, err)
	if err != nil {
		clear(result.Bytes)
		return s.refuse(c, err)
	}
	return result, nil
}
