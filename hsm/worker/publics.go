package worker

import (
	"iter"
	"maps"
	"math/big"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// publicKeyIndex finds the public keys on a token, from public key objects and certificates.
type publicKeyIndex struct {
	objects tokenView
	with    func(name) []pkcs11.ObjectHandle

	lazy    sync.Mutex // guards the following, which lanes fill when they need them
	byID    map[indexKey]*keysWithID
	kinds   map[string][][]byte // by kind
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

func publicKeys(view tokenView) *publicKeyIndex {
	return &publicKeyIndex{objects: view, with: view.with}
}

// showsPublic reports whether the object is a public key or certificate whose key is known.
func (o object) showsPublic() bool {
	return !o.loose && o.kind != "" && o.class != pkcs11.CKO_PRIVATE_KEY && o.public != nil
}

// present reports whether a public key is on the token.
func (on *publicKeyIndex) present(public []byte) bool {
	return slices.ContainsFunc(on.with(byPublic(public)), func(h pkcs11.ObjectHandle) bool { return on.objects[h].showsPublic() })
}

// namesakes returns the keys with the kind and ID of a private key.
func (on *publicKeyIndex) namesakes(key object) *keysWithID {
	on.lazy.Lock()
	defer on.lazy.Unlock()
	id := byID(key.values[pkcs11.CKA_ID])
	at := indexKey{key.kind, id.value}
	if t := on.byID[at]; t != nil {
		return t
	}
	t := new(keysWithID)
	for _, h := range slices.Sorted(slices.Values(on.with(id))) {
		switch o := on.objects[h]; {
		case o.loose || o.kind == "" || o.kind != key.kind:
		case o.class == pkcs11.CKO_PRIVATE_KEY:
			t.private++
		case o.public != nil && (len(t.public) == 0 || string(t.public[0]) != string(o.public)):
			t.public = append(t.public, o.public)
		}
	}
	if on.byID == nil {
		on.byID = map[indexKey]*keysWithID{}
	}
	on.byID[at] = t
	return t
}

// ofKind returns the public keys of a kind. The caller holds lazy.
func (on *publicKeyIndex) ofKind(kind string) [][]byte {
	if on.kinds == nil {
		on.kinds = map[string][][]byte{}
		seen := map[string]bool{}
		for _, h := range slices.Sorted(maps.Keys(on.objects)) {
			if o := on.objects[h]; o.showsPublic() && !seen[string(o.public)] {
				seen[string(o.public)], on.kinds[o.kind] = true, append(on.kinds[o.kind], o.public)
			}
		}
	}
	return on.kinds[kind]
}

// presumed returns the only public key with the ID of a private key, if no other private key has that ID.
func (on *publicKeyIndex) presumed(o object) []byte {
	if t := on.namesakes(o); len(o.values[pkcs11.CKA_ID]) > 0 && t.private == 1 && len(t.public) == 1 {
		return t.public[0]
	}
	return nil
}

// candidates returns the candidates for the public key of a private key, those with its ID first.
func (on *publicKeyIndex) candidates(o object) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, public := range on.namesakes(o).public {
			if !yield(public) {
				return
			}
		}
		on.lazy.Lock()
		all := on.ofKind(o.kind)
		on.lazy.Unlock()
		slices.Values(all)(yield)
	}
}

// modulus finds an RSA key by its modulus: some private keys do not report their public exponent.
func (on *publicKeyIndex) modulus(n []byte) []byte {
	on.lazy.Lock()
	defer on.lazy.Unlock()
	if on.moduli == nil {
		on.moduli = map[string][]byte{}
		for _, public := range on.ofKind(pubkey.RSA) {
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
		for _, public := range on.ofKind(kind) {
			if k, err := pubkey.Parse(public); err == nil {
				on.secrets[indexKey{kind, string(partner(kind).Secret(k))}] = public
			}
		}
	}
	return on.secrets[indexKey{kind, string(p.secret)}]
}
