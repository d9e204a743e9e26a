// This file looks up the public keys on a token, as candidates for the public key of a private key (identify_private.go). They
// come from public key objects and certificates, and are passed around as SubjectPublicKeyInfo. The "kind" of a key is its curve,
// or else its type.

package tokens

import (
	"iter"
	"maps"
	"math/big"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A PublicKeyIndex finds the public keys among some objects. It builds each of its maps when that is first needed.
type PublicKeyIndex struct {
	objects p11.ObjectMap
	lookup  func(ObjectName) []pkcs11.ObjectHandle

	mu      sync.Mutex // guards the maps below, because keys are identified in parallel
	byID    map[kindAndValue]*keysWithID
	kinds   map[string][][]byte     // by kind
	moduli  map[string][]byte       // RSA keys by modulus
	secrets map[kindAndValue][]byte // by kind and by their ECDH secret with ECDHPartner
}

// A kindAndValue is a map key: a kind of key, and a CKA_ID or an ECDH secret.
type kindAndValue struct{ kind, common string }

// keysWithID describes the keys of one kind that share a CKA_ID: the number of private keys, and the public keys.
type keysWithID struct {
	private int
	public  [][]byte
}

func PublicKeys(view p11.ObjectMap) *PublicKeyIndex {
	return &PublicKeyIndex{objects: view, lookup: func(n ObjectName) []pkcs11.ObjectHandle { return lookupIn(view, n) }}
}

// showsPublic reports whether the object is a public key or certificate whose key is known.
func showsPublic(o p11.Object) bool {
	return !o.Incomplete && o.Kind != "" && o.Class != pkcs11.CKO_PRIVATE_KEY && o.Public != nil
}

// present reports whether a public key is on the token.
func (x *PublicKeyIndex) present(public []byte) bool {
	return slices.ContainsFunc(x.lookup(ByPublic(public)), func(h pkcs11.ObjectHandle) bool { return showsPublic(x.objects[h]) })
}

// sharingID returns the keys that have the same kind and CKA_ID as a private key.
func (x *PublicKeyIndex) sharingID(key p11.Object) *keysWithID {
	x.mu.Lock()
	defer x.mu.Unlock()
	id := byID(key.Values[pkcs11.CKA_ID])
	at := kindAndValue{key.Kind, id.value}
	if t := x.byID[at]; t != nil {
		return t
	}

	t := new(keysWithID)
	for _, h := range slices.Sorted(slices.Values(x.lookup(id))) {
		switch o := x.objects[h]; {
		case o.Incomplete || o.Kind == "" || o.Kind != key.Kind:
		case o.Class == pkcs11.CKO_PRIVATE_KEY:
			t.private++
		case o.Public != nil && (len(t.public) == 0 || string(t.public[0]) != string(o.Public)):
			t.public = append(t.public, o.Public)
		}
	}

	if x.byID == nil {
		x.byID = map[kindAndValue]*keysWithID{}
	}
	x.byID[at] = t
	return t
}

// ofKind returns the public keys of a kind. The caller holds x.mu.
func (x *PublicKeyIndex) ofKind(kind string) [][]byte {
	if x.kinds == nil {
		x.kinds = map[string][][]byte{}
		seen := map[string]bool{}
		for _, h := range slices.Sorted(maps.Keys(x.objects)) {
			if o := x.objects[h]; showsPublic(o) && !seen[string(o.Public)] {
				seen[string(o.Public)], x.kinds[o.Kind] = true, append(x.kinds[o.Kind], o.Public)
			}
		}
	}
	return x.kinds[kind]
}

// presumed returns the only public key with the ID of a private key, if no other private key has that ID.
func (x *PublicKeyIndex) presumed(o p11.Object) []byte {
	if t := x.sharingID(o); len(o.Values[pkcs11.CKA_ID]) > 0 && t.private == 1 && len(t.public) == 1 {
		return t.public[0]
	}
	return nil
}

// candidates yields the public keys of the same kind as a private key, those with its ID first.
func (x *PublicKeyIndex) candidates(o p11.Object) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, public := range x.sharingID(o).public {
			if !yield(public) {
				return
			}
		}
		x.mu.Lock()
		all := x.ofKind(o.Kind)
		x.mu.Unlock()
		slices.Values(all)(yield)
	}
}

// modulus finds an RSA key by its modulus: some private keys do not report their public exponent.
func (x *PublicKeyIndex) modulus(n []byte) []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.moduli == nil {
		x.moduli = map[string][]byte{}
		for _, public := range x.ofKind(pubkey.RSA) {
			if k, err := pubkey.Parse(public); err == nil {
				modulus, _ := k.Numbers()
				x.moduli[string(modulus)] = public
			}
		}
	}
	return x.moduli[string(new(big.Int).SetBytes(n).Bytes())]
}

// findBySecret finds the public key whose ECDH secret with ECDHPartner is the one that the private key has computed in its proof.
func (x *PublicKeyIndex) findBySecret(p p11.Proof, kind string) []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.secrets == nil {
		x.secrets = map[kindAndValue][]byte{}
	}

	if _, done := x.secrets[kindAndValue{kind, ""}]; !done {
		x.secrets[kindAndValue{kind, ""}] = nil
		for _, public := range x.ofKind(kind) {
			if k, err := pubkey.Parse(public); err == nil {
				x.secrets[kindAndValue{kind, string(ECDHPartner(kind).Secret(k))}] = public
			}
		}
	}

	return x.secrets[kindAndValue{kind, string(p.Secret)}]
}
