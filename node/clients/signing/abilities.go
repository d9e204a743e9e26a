package signing

import (
	"context"
	"errors"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// catalogEvery is how long the mechanisms of a token are remembered. They change only with its firmware or its settings.
const catalogEvery = 10 * time.Minute

// knownMechanisms caches the mechanisms of the token with a serial number, and their key sizes.
type knownMechanisms struct {
	serial string
	at     time.Time
	sizes  map[uint64]p11client.Sizes
}

// abilities returns what the token of a slot can do, or nil if it does not say so in time.
func (s *Signing) abilities(ctx context.Context, state *state.State, slot string) *p11client.Abilities {
	token, err := s.slots.Token(slot)
	if err != nil {
		return nil
	}

	cache := &s.cacheFor(slot).mechanisms
	known := cache.Load()
	if known == nil || known.serial != token.Serial || time.Since(known.at) > catalogEvery {
		ctx, cancel := context.WithTimeout(ctx, probeTime)
		defer cancel()
		catalog, err := token.Catalog(ctx)
		if err != nil {
			return nil
		}
		known = &knownMechanisms{token.Serial, time.Now(), map[uint64]p11client.Sizes{}}
		for _, m := range catalog.Mechanisms {
			known.sizes[uint64(m.Number)] = p11client.Sizes{uint64(m.Min), uint64(m.Max)}
		}
		cache.Store(known)
	}

	return &p11client.Abilities{Mechanisms: known.sizes, Domain: state.Slots[slot].Domain.ID != ""}
}

// tryDecrypt decrypts a fixed value, and tells only whether the HSM has the mechanism. A client may encrypt data that another client will
// decrypt, so this needs neither the PIN nor the right to decrypt.
func (s *Signing) tryDecrypt(ctx context.Context, caller p11client.Caller, r p11client.Decrypt) (p11client.None, error) {
	c, err := s.Identify(caller)
	if err != nil {
		return p11client.None{}, err
	}

	t, err := s.byFingerprint(c, r.Key)
	if err == nil {
		err = s.use(ctx, c, t, hsm.UseDecrypt, func(token *hsm.Token, objects []*key) error {
			k, err := firstThat(objects, func(k *key) error {
				if k.Type == pubkey.RSA && k.Bits > 0 {
					r.Data = append(make([]byte, (k.Bits-1)/8), 2)
				}
				return k.checkDecrypt(r)
			})
			if err != nil {
				return err
			}

			plain, err := s.inTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return k.decrypt(ctx, token, r) })
			clear(plain)
			if errors.Is(err, hsm.BadCiphertext) {
				return nil
			}
			return err
		})
	}
	if err != nil {
		_, err = s.refuse(c, err)
	}
	return p11client.None{}, err
}
