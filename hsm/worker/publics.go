package worker

import (
	"maps"
	"math/big"
	"slices"

	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// publics indexes the public keys on a token, from public key objects and certificates.
type publics struct {
	there  map[string]bool     // by SubjectPublicKeyInfo
	kinds  map[string][][]byte // by kind
	places map[place]*tenants

	moduli  map[string][]byte // RSA keys by modulus
	secrets map[place][]byte  // by kind and by what our own key agrees on with them
}

// A place is an index key: a kind of key and a value that some keys of that kind share, such as a CKA_ID.
type place struct{ kind, common string }

// tenants holds the keys of one kind that share a CKA_ID.
type tenants struct {
	private int
	public  [][]byte
}

func publicKeys(objects map[pkcs11.ObjectHandle]object) *publics {
	on := &publics{there: make(map[string]bool, len(objects)/2), kinds: map[string][][]byte{}, places: make(map[place]*tenants, len(objects)/2)}
	for _, h := range slices.Sorted(maps.Keys(objects)) {
		o := objects[h]
		if o.loose || o.kind == "" {
			continue
		}
		at := place{o.kind, string(o.values[pkcs11.CKA_ID])}
		t := on.places[at]
		if t == nil {
			t = &tenants{}
			on.places[at] = t
		}
		switch {
		case o.class == pkcs11.CKO_PRIVATE_KEY:
			t.private++
		case o.public != nil:
			if !on.there[string(o.public)] {
				on.there[string(o.public)] = true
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
func (on *publics) presumed(o object) []byte {
	id := string(o.values[pkcs11.CKA_ID])
	if t := on.places[place{o.kind, id}]; id != "" && t != nil && t.private == 1 && len(t.public) == 1 {
		return t.public[0]
	}
	return nil
}

// near returns the candidates for the public key of a private key, those with its ID first.
func (on *publics) near(o object) [][]byte {
	var first [][]byte
	if t := on.places[place{o.kind, string(o.values[pkcs11.CKA_ID])}]; t != nil {
		first = t.public
	}
	return slices.Concat(first, on.kinds[o.kind])
}

// modulus finds an RSA key by its modulus: some private keys do not report their public exponent.
func (on *publics) modulus(n []byte) []byte {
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

// agrees finds the public key with which our own key agrees on the same secret as the private key did.
func (on *publics) agrees(p proof, kind string) []byte {
	if on.secrets == nil {
		on.secrets = map[place][]byte{}
	}
	if _, done := on.secrets[place{kind, ""}]; !done {
		on.secrets[place{kind, ""}] = nil
		for _, public := range on.kinds[kind] {
			if k, err := pubkey.Parse(public); err == nil {
				on.secrets[place{kind, string(partner(kind).Secret(k))}] = public
			}
		}
	}
	return on.secrets[place{kind, string(p.secret)}]
}
