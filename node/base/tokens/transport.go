package tokens

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rsa"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
)

// Nodes that see the same token may first open it at the same moment, and each then creates a transport key. Both stay, since
// packages may be addressed to either. All nodes publish the same one, which identifies the token as shared. Each ID names the node
// that created the key, because two key pairs with one ID could not be distinguished.

// A TransportKey is one of the keys on a slot's token that receive packages.
type TransportKey struct {
	ID     string
	Ref    hsm.Ref
	Scheme string // for which packages it is: see hsm.Schemes
	Public []byte // as statements and packages have it: uncompressed point, or SubjectPublicKeyInfo of an RSA key
}

// Stated returns the public key as a statement of receiver keys encodes it.
func (k TransportKey) Stated() string { return base64.StdEncoding.EncodeToString(k.Public) }

// rsaBits is the size of RSA transport keys: smaller ones are refused, and small devices take minutes for larger ones.
const rsaBits = 3072

// TransportKeys lists the transport keys of a token. The first of each scheme is published, and is the same for every node.
func TransportKeys(ctx context.Context, token *hsm.Token) ([]TransportKey, error) {
	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, err
	}
	return TransportKeysIn(objects)
}

func transportID(node string) string { return identity.TransportID + "/" + node }
func rsaID(node string) string       { return transportID(node) + "/rsa" }

// FindTransportKeys returns the transport keys that some nodes have created, without listing the token.
func FindTransportKeys(ctx context.Context, token *hsm.Token, nodes []string) ([]TransportKey, error) {
	var ids [][]byte
	for _, node := range nodes {
		ids = append(ids, []byte(transportID(node)), []byte(rsaID(node)))
	}
	objects, err := token.Find(ctx, ids...)
	if err != nil {
		return nil, err
	}
	return TransportKeysIn(objects)
}

// TransportKeysIn is TransportKeys for objects that were listed already.
func TransportKeysIn(objects hsm.Objects) ([]TransportKey, error) {
	var list []TransportKey
	for _, k := range objects.Keys {
		if k.Class != hsm.PrivateKey || !identity.IsTransport(k.ID) {
			continue
		}

		public, err := k.PublicKey()
		if err != nil {
			continue // half of a key pair that another node is creating
		}

		if ec, is := public.(*ecdsa.PublicKey); is && k.Curve == "P-521" {
			point, err := ec.Bytes()
			if err != nil {
				return nil, err
			}
			list = append(list, TransportKey{string(k.ID), k.Ref, hsm.Scheme, point})
		}

		if _, is := public.(*rsa.PublicKey); is && k.Bits >= rsaBits {
			list = append(list, TransportKey{string(k.ID), k.Ref, hsm.SchemeRSA, k.Public})
		}
	}

	slices.SortFunc(list, func(a, b TransportKey) int { // the first one of all has the mark: see node/keys/inventory/marks.go
		return cmp.Or(strings.Compare(a.Scheme, b.Scheme), strings.Compare(a.ID, b.ID))
	})
	return list, nil
}

// Transport returns the published transport key of a scheme, or nil if the token has none.
func Transport(keys []TransportKey, scheme string) []byte {
	for _, k := range keys {
		if k.Scheme == scheme {
			return k.Public
		}
	}
	return nil
}

// EnsureTransport returns the published transport key of a token, and creates one if there is none.
func EnsureTransport(ctx context.Context, token *hsm.Token, node string) ([]byte, error) {
	return ensure(ctx, token, hsm.Scheme, transportID(node), func(id string) error {
		_, err := identity.EnsureKey(ctx, token, id, "P-521", hsm.UseDerive)
		return err
	})
}

// EnsureRSA is EnsureTransport for packages that are wrapped with RSA. Some devices take minutes to create the key.
func EnsureRSA(ctx context.Context, token *hsm.Token, node string) ([]byte, error) {
	return ensure(ctx, token, hsm.SchemeRSA, rsaID(node), func(id string) error {
		_, err := identity.FindKey(ctx, token, id)
		if errors.Is(err, hsm.NoKey) {
			_, err = token.Generate(ctx, hsm.KeySpec{Type: "RSA", Bits: rsaBits, ID: []byte(id), Label: id, Usage: hsm.UseUnwrap})
		}
		return err
	})
}

// creating has a mutex for each token and ID, so that a backup and the synchronization do not both create one key.
var creating sync.Map

func ensure(ctx context.Context, token *hsm.Token, scheme, id string, create func(id string) error) ([]byte, error) {
	mu, _ := creating.LoadOrStore([2]string{token.Serial, id}, new(sync.Mutex))
	mu.(*sync.Mutex).Lock()
	defer mu.(*sync.Mutex).Unlock()

	keys, err := TransportKeys(ctx, token)
	if err == nil && Transport(keys, scheme) == nil {
		keys, err = seekTransportKeys(ctx, token, id)
	}
	if err != nil {
		return nil, err
	}

	if Transport(keys, scheme) == nil {
		if err := removeHalves(ctx, token, id); err != nil {
			return nil, err
		}
		if err := create(id); err != nil {
			return nil, err
		}
		if keys, err = TransportKeys(ctx, token); err != nil {
			return nil, err
		}
	}

	if public := Transport(keys, scheme); public != nil {
		return public, nil
	}
	return nil, &hsm.Error{Code: hsm.NoKey, Object: "token " + token.Serial, Detail: "the new transport key is missing"}
}

// seekTransportKeys is TransportKeys after a search for an ID. A key that a listing has left out must not be replaced, and its public key
// must not be taken for a leftover.
func seekTransportKeys(ctx context.Context, token *hsm.Token, id string) ([]TransportKey, error) {
	objects, err := token.Seek(ctx, hsm.NamesOf([]byte(id), ""))
	if err != nil {
		return nil, err
	}
	return TransportKeysIn(objects)
}

// removeHalves removes what another program has left of a key pair of this node: a private key without its public key cannot be
// used, and a public key without its private key would be taken for that of the next one.
func removeHalves(ctx context.Context, token *hsm.Token, id string) error {
	objects, err := token.Objects(ctx, 0, true)
	if err != nil {
		return err
	}

	public, err := token.Public(ctx)
	if err != nil {
		return err
	}

	var halves []hsm.Ref
	for _, k := range objects.Keys {
		if string(k.ID) == id && k.Public != nil {
			return nil // it is complete, and was missed before
		}
		if string(k.ID) == id {
			halves = append(halves, k.Ref)
		}
	}

	for _, k := range public.Keys {
		if string(k.ID) == id {
			halves = append(halves, k.Ref)
		}
	}

	for _, ref := range halves {
		if err := token.Destroy(ctx, ref); err != nil {
			return err
		}
	}
	return nil
}
