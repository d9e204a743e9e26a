package keyfile

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha3"
	"crypto/x509"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// Ed25519 and ML-DSA keys are computed from a seed, and any seed is a key. So damage shows only where the file also has the result.

const oidEd25519 = "1.3.101.112"

// parseEd25519 reads a CurvePrivateKey (RFC 8410). stated is the public key that may follow it, as a BIT STRING.
func parseEd25519(v value, stated []byte) (*Key, error) {
	seed := v.octets()
	defer clear(seed)
	if v.tag != tagOctets || len(seed) != ed25519.SeedSize {
		return nil, errKey
	}

	key := ed25519.NewKeyFromSeed(seed)
	defer clear(key)
	if len(stated) > 0 && !bytes.HasSuffix(stated, key[ed25519.SeedSize:]) {
		return nil, errKey
	}

	info, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, err
	}

	public, err := pubkey.Parse(info)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	return &Key{Private: private, Public: public}, err
}

// parseMLDSA reads a seed, an expanded key or both (RFC 9881, section 6), or what programs wrote before that: a bare seed, a bare
// expanded key, or an expanded key that its public key follows (liboqs).
func parseMLDSA(typ string, content []byte) (*Key, error) {
	var seed, expanded, stated []byte
	size := pubkey.MLDSAExpandedSize(typ)
	switch v := parse(content); {
	case len(content) == pubkey.MLDSASeedSize:
		seed = content
	case len(content) == size:
		expanded = content
	case v.tag == tagOctets && len(v.body) > size:
		expanded = v.body[:size]
		stated = v.body[size:]
	case v.tag == tag0:
		seed = v.body
	case v.tag == tagOctets:
		expanded = v.body
	case v.items().begin(tagOctets, tagOctets):
		seed = v.items()[0].body
		expanded = v.items()[1].body
	}

	if seed == nil {
		public, err := pubkey.OfExpandedMLDSA(typ, expanded)
		if err != nil || (stated != nil && !bytes.Equal(stated, public.Point())) ||
			!bytes.Equal(expanded[64:128], sha3.SumSHAKE256(public.Point(), 64)) { // tr of FIPS 204
			return nil, errKey
		}
		return &Key{Private: pubkey.MLDSAPKCS8(typ, nil, expanded), Public: public}, nil
	}

	public, computed, err := pubkey.ExpandMLDSA(typ, seed)
	defer clear(computed)
	if err != nil || (expanded != nil && !bytes.Equal(expanded, computed)) {
		return nil, errKey
	}
	return &Key{Private: pubkey.MLDSAPKCS8(typ, seed, computed), Public: public}, nil
}
