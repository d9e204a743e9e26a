package identity

import (
	"bytes"
	"context"
	"crypto/ecdh"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// AdminLabel is the label of admin tokens.
const AdminLabel = "keyferry-admin"

// The CKA_IDs of the keys that a node makes for itself. Keys whose ID begins with ownPrefix are never
// counted, exported or overwritten.
const (
	ownPrefix   = "keyferry:"
	OwnerID     = ownPrefix + "owner"     // POK, on the admin token of whoever is the owner
	IdentityID  = ownPrefix + "identity"  // PIK, on the admin token
	SealID      = ownPrefix + "seal"      // P-384 half of the key that packages are sealed to, on the admin token
	TransportID = ownPrefix + "transport" // P-521, on each slot's token; followed by a slash and the name of the node that made it
)

// IsOwn tells whether a CKA_ID is that of a key which a node makes for itself.
func IsOwn(id []byte) bool { return bytes.HasPrefix(id, []byte(ownPrefix)) }

// IsTransport reports whether a CKA_ID is that of a transport key. Those of older programs name no node.
func IsTransport(id []byte) bool {
	return string(id) == TransportID || bytes.HasPrefix(id, []byte(TransportID+"/"))
}

// A Key is one of a node's own keys on a token. References to objects end with each restart of a
// module; a Key finds its object again.
type Key struct {
	*hsm.LiveKey
	id string
}

// FindKey looks a key up by its CKA_ID.
func FindKey(ctx context.Context, token *hsm.Token, id string) (hsm.Key, error) {
	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return hsm.Key{}, err
	}

	wanted := func(k hsm.Key) bool { return string(k.ID) == id && k.Class == hsm.PrivateKey }
	if objects.Incomplete || !slices.ContainsFunc(objects.Keys, wanted) { // callers replace a key that is not found
		objects, err = token.Seek(ctx, hsm.NamesOf([]byte(id), ""))
		if err != nil {
			return hsm.Key{}, err
		}
	}
	if i := slices.IndexFunc(objects.Keys, wanted); i >= 0 {
		return objects.Keys[i], nil
	}
	return hsm.Key{}, &hsm.Error{Code: hsm.NoKey, Object: "token " + token.Serial, Detail: "it has no key " + id}
}

// EnsureKey finds one of the node's own keys, or makes it. It never leaves the token.
func EnsureKey(ctx context.Context, token *hsm.Token, id, curve string, usage hsm.Usage) (*Key, error) {
	k, err := FindKey(ctx, token, id)
	if errors.Is(err, hsm.NoKey) {
		k, err = token.Generate(ctx, hsm.KeySpec{Type: "EC", Curve: curve, ID: []byte(id), Label: id, Usage: usage})
	}
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", id, err)
	}
	if k.Curve != curve || k.Public == nil {
		return nil, fmt.Errorf("key %s on token %s is not a key pair on %s", id, token.Serial, curve)
	}
	if _, err := k.PublicKey(); err != nil {
		return nil, fmt.Errorf("key %s: %w", id, err)
	}
	return &Key{token.Live(k), id}, nil
}

// An Exchanger is a Key as an ecdh.KeyExchanger.
type Exchanger struct {
	*Key
	public *ecdh.PublicKey
}

// Exchanger returns an EC key for key agreement; see hsm.Token.Agreement for what it must not be used for.
func (h *Key) Exchanger() (*Exchanger, error) {
	var e ecdh.KeyExchanger
	err := h.Use(context.Background(), func(t *hsm.Token, k hsm.Key) (err error) {
		e, err = t.Agreement(k)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &Exchanger{h, e.PublicKey()}, nil
}

// PublicKey, Curve and ECDH implement ecdh.KeyExchanger.
func (h *Exchanger) PublicKey() *ecdh.PublicKey { return h.public }
func (h *Exchanger) Curve() ecdh.Curve          { return h.public.Curve() }

func (h *Exchanger) ECDH(peer *ecdh.PublicKey) (secret []byte, err error) {
	err = h.Use(context.Background(), func(t *hsm.Token, k hsm.Key) error {
		e, err := t.Agreement(k)
		if err != nil {
			return err
		}
		secret, err = e.ECDH(peer)
		return err
	})
	return secret, err
}
