// This file looks up the public keys on a token, as candidates for the public key of a private key (identify_private.go). They
// come from public key objects and certificates, and are passed around as SubjectPublicKeyInfo. The "kind" of a key is its curve,
// or else its type.

package worker

import (
	"iter"
	"maps"
	"math/big"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A publicKeyIndex finds the public keys among some objects. It builds each of its maps when that is first needed.
type publicKeyIndex struct {
	objects objectMap
	lookup  func(objectName) []pkcs11.ObjectHandle

	mu      sync.Mutex // guards the maps below, because keys are identified in parallel
	byID    map[kindAndValue]*keysWithID
	kinds   map[string][][]byte     // by kind
	moduli  map[string][]byte       // RSA keys by modulus
	secrets map[kindAndValue][]byte // by kind and by their ECDH secret with ecdhPartner
}

// A kindAndValue is a map key: a kind of key, and a CKA_ID or an ECDH secret.
type kindAndValue struct{ kind, common string }

// keysWithID describes the keys of one kind that share a CKA_ID: the number of private keys, and the public keys.
type keysWithID struct {
	private int
	public  [][]byte
}

func publicKeys(view objectMap) *publicKeyIndex {
	return &publicKeyIndex{objects: view, lookup: view.lookup}
}

// showsPublic reports whether the object is a public key or certificate whose key is known.
func (o object) showsPublic() bool {
	return !o.incomplete && o.kind != "" && o.class != pkcs11.CKO_PRIVATE_KEY && o.public != nil
}

// present reports whether a public key is on the token.
func (x *publicKeyIndex) present(public []byte) bool {
	return slices.ContainsFunc(x.lookup(byPublic(public)), func(h pkcs11.ObjectHandle) bool { return x.objects[h].showsPublic() })
}

// sharingID returns the keys that have the same kind and CKA_ID as a private key.
func (x *publicKeyIndex) sharingID(key object) *keysWithID {
	x.mu.Lock()
	defer x.mu.Unlock()
	id := byID(key.values[pkcs11.CKA_ID])
	at := kindAndValue{key.kind, id.value}
	if t := x.byID[at]; t != nil {
		return t
	}

	t := new(keysWithID)
	for _, h := range slices.Sorted(slices.Values(x.lookup(id))) {
		switch o := x.objects[h]; {
		case o.incomplete || o.kind == "" || o.kind != key.kind:
		case o.class == pkcs11.CKO_PRIVATE_KEY:
			t.private++
		case o.public != nil && (len(t.public) == 0 || string(t.public[0]) != string(o.public)):
			t.public = append(t.public, o.public)
		}
	}

	if x.byID == nil {
		x.byID = map[kindAndValue]*keysWithID{}
	}
	x.byID[at] = t
	return t
}

// ofKind returns the public keys of a kind. The caller holds x.mu.
func (x *publicKeyIndex) ofKind(kind string) [][]byte {
	if x.kinds == nil {
		x.kinds = map[string][][]byte{}
		seen := map[string]bool{}
		for _, h := range slices.Sorted(maps.Keys(x.objects)) {
			if o := x.objects[h]; o.showsPublic() && !seen[string(o.public)] {
				seen[string(o.public)], x.kinds[o.kind] = true, append(x.kinds[o.kind], o.public)
			}
		}
	}
	return x.kinds[kind]
}

// presumed returns the only public key with the ID of a private key, if no other private key has that ID.
func (x *publicKeyIndex) presumed(o object) []byte {
	if t := x.sharingID(o); len(o.values[pkcs11.CKA_ID]) > 0 && t.private == 1 && len(t.public) == 1 {
		return t.public[0]
	}
	return nil
}

// candidates yields the public keys of the same kind as a private key, those with its ID first.
func (x *publicKeyIndex) candidates(o object) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, public := range x.sharingID(o).public {
			if !yield(public) {
				return
			}
		}
		x.mu.Lock()
		all := x.ofKind(o.kind)
		x.mu.Unlock()
		slices.Values(all)(yield)
	}
}

// modulus finds an RSA key by its modulus: some private keys do not report their public exponent.
func (x *publicKeyIndex) modulus(n []byte) []byte {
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

// findBySecret finds the public key whose ECDH secret with ecdhPartner is the one that the private key has computed in its proof.
func (x *publicKeyIndex) findBySecret(p proof, kind string) []byte {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.secrets == nil {
		x.secrets = map[kindAndValue][]byte{}
	}

	if _, done := x.secrets[kindAndValue{kind, ""}]; !done {
		x.secrets[kindAndValue{kind, ""}] = nil
		for _, public := range x.ofKind(kind) {
			if k, err := pubkey.Parse(public); err == nil {
				x.secrets[kindAndValue{kind, string(ecdhPartner(kind).Secret(k))}] = public
			}
		}
	}

	return x.secrets[kindAndValue{kind, string(p.secret)}]
}
