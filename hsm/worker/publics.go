package worker

import (
	"maps"
	"math/big"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// publicKeyIndex indexes the public keys on a token, from public key objects and certificates.
type publicKeyIndex struct {
	present map[string]bool     // by SubjectPublicKeyInfo
	kinds   map[string][][]byte // by kind
	byID    map[indexKey]*keysWithID

	lazy    sync.Mutex          // guards the following, which lanes fill when they need them
	moduli  map[string][]byte   // RSA keys by modulus
	secrets map[indexKey][]byte // by kind and by what our own key agrees on with them
}

// An indexKey is an index key: a kind of key and a value that some keys of that kind share, such as a CKA_ID.
type indexKey struct{ kind, common string }

// keysWithID holds the keys of one kind that share a CKA_ID.
type keysWithID struct {
	private int
	public  [][]byte
}

func publicKeys(objects map[pkcs11.ObjectHandle]object) *publicKeyIndex {
	on := &publicKeyIndex{present: make(map[string]bool, len(objects)/2), kinds: map[string][][]byte{}, byID: make(map[indexKey]*keysWithID, len(objects)/2)}
	for _, h := range slices.Sorted(maps.Keys(objects)) {
		o := objects[h]
		if o.loose || o.kind == "" {
			continue
		}
		at := indexKey{o.kind, string(o.values[pkcs11.CKA_ID])}
		t := on.byID[at]
		if t == nil {
			t = &keysWithID{}
			on.byID[at] = t
		}
		switch {
		case o.class == pkcs11.CKO_PRIVATE_KEY:
			t.private++
		case o.public != nil:
			if !on.present[string(o.public)] {
				on.present[string(o.public)] = true
				on.kinds[o.kind] = append(on.kinds[o.kind], o.public)
			}
			if len(t.public) == 0 || string(t.public[0]) != string(o.public) {
				t.public = append(t.public, o.public)
			}
		}
	}
	return on
}

// presumed returns the only public key with the ID of a private key, if no other private key has that ID.
func (on *publicKeyIndex) presumed(o object) []byte {
	id := string(o.values[pkcs11.CKA_ID])
	if t := on.byID[indexKey{o.kind, id}]; id != "" && t != nil && t.private == 1 && len(t.public) == 1 {
		return t.public[0]
	}
	return nil
}

// candidates returns the candidates for the public key of a private key, those with its ID first.
func (on *publicKeyIndex) candidates(o object) [][]byte {
	var first [][]byte
	if t := on.byID[indexKey{o.kind, string(o.values[pkcs11.CKA_ID])}]; t != nil {
		first = t.public
	}
	return slices.Concat(first, on.kinds[o.kind])
}

// modulus finds an RSA key by its modulus: some private keys do not report their public exponent.
func (on *publicKeyIndex) modulus(n []byte) []byte {
	on.lazy.Lock()
	defer on.lazy.Unlock()
	if on.moduli == nil {
		on.moduli = map[string][]byte{}
		for _, public := range on.kinds[pubkey.RSA] {
			if k, err := pubkey.Parse(public); err == nil {
				modulus, _ := k.Numbers()
				on.moduli[string(modulus)] = public
			}
		}
	}
	return on.moduli[string(new(big.Int).SetBytes(n).Bytes())]
}

// findBySecret finds the public key with which our own key agrees on the same secret as the private key did.
func (on *publicKeyIndex) findBySecret(p proof, kind string) []byte {
	on.lazy.Lock()
	defer on.lazy.Unlock()
	if on.secrets == nil {
		on.secrets = map[indexKey][]byte{}
	}
	if _, done := on.secrets[indexKey{kind, ""}]; !done {
		on.secrets[indexKey{kind, ""}] = nil
		for _, public := range on.kinds[kind] {
			if k, err := pubkey.Parse(public); err == nil {
				on.secrets[indexKey{kind, string(partner(kind).Secret(k))}] = public
			}
		}
	}
	return on.secrets[indexKey{kind, string(p.secret)}]
}
