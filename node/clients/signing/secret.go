package signing

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// secretForAgent encrypts, decrypts or computes a MAC with a secret key.
func (s *Signing) secretForAgent(ctx context.Context, caller p11client.Caller, r p11client.Secret) (p11client.Data, error) {
	defer clear(r.Data)
	right := p11client.RightAES
	if r.Scheme == p11client.HMAC {
		right = p11client.RightHMAC
	}

	c, err := s.Admit(caller, right)
	if err != nil {
		return p11client.Data{}, err
	}
	if err := r.Check(); err != nil {
		return s.refuse(c, err)
	}

	t, err := s.byFingerprint(c, r.Key)
	if err != nil {
		return s.refuse(c, err)
	}

	op := secretOp(r)
	var result []byte
	began := time.Now()
	err = s.useKey(ctx, c, t, op.Usage(), func(token *hsm.Token, objects []*key) error {
		k, err := firstThat(objects, func(k *key) error { return k.checkSecret(op, string(right)) })
		if err != nil {
			return err
		}

		// Any object with the same value counts, here or on another node.
		if coverage.ProtectsKeys(s.h.State(), c.Slot, r.Key) || slices.ContainsFunc(objects, func(k *key) bool { return k.Usage&hsm.ProtectsKeys != 0 }) {
			return unusable("the key %s may wrap, unwrap or derive keys, so its use could reveal them: "+
				"use a key whose CKA_WRAP, CKA_UNWRAP and CKA_DERIVE are false on all nodes, as Keyferry creates it", k.Name())
		}

		result, err = s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return token.UseSecret(ctx, *k.Key, op) })
		if errors.Is(err, hsm.BadCiphertext) {
			return errCiphertext
		}
		return err
	})
	err = s.conclude(c, secretOperation(r, result), t.Held, began, err)
	if err != nil {
		clear(result)
		return s.refuse(c, err)
	}
	return p11client.Data{Bytes: result}, nil
}

// secretOperation describes a request by its ciphertext, if it has one.
func secretOperation(r p11client.Secret, result []byte) operation {
	switch {
	case r.Scheme == p11client.HMAC:
		return operation{tally: tallyKey{operation: model.MACs}, scheme: r.Scheme}
	case r.Decrypt:
		return operation{tally: tallyKey{decrypted: true}, scheme: r.Scheme, input: r.Data}
	}
	return operation{tally: tallyKey{operation: model.Encryptions}, scheme: r.Scheme, result: result}
}

func secretOp(r p11client.Secret) hsm.SecretOp {
	return hsm.SecretOp{Mechanism: hsm.Mechanism(r.Scheme), Decrypt: r.Decrypt, Hash: r.Hash, IV: r.IV, AAD: r.AAD, Tag: r.Tag, Data: r.Data}
}

// checkSecret refuses an operation that does not fit the key. right is the one that the operation needs.
func (k *key) checkSecret(op hsm.SecretOp, right string) error {
	switch {
	case k.Class != hsm.SecretKey || model.SecretRight(k.Type) != right:
		return invalid("the key %s has the type %s, which does not fit %s", k.Name(), k.Kind(), op.Mechanism)
	case len(k.Check) == 0:
		return unusable("the HSM computes no check value for the key %s, so Keyferry cannot tell it from others: use another key", k.Name())
	case k.Usage&op.Usage() == 0:
		return unusable("the attributes of the key %s do not allow it to %s", k.Name(), op.Usage())
	case !k.AllowsNumber(op.Number()):
		return unusable("the key %s may not be used with %s, which is not among its CKA_ALLOWED_MECHANISMS: use another mechanism or key", k.Name(), op.Mechanism)
	}
	return nil
}
