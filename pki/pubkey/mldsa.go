package pubkey

import (
	"bytes"
	"encoding/asn1"
	"fmt"

	"github.com/cloudflare/circl/sign"
	"github.com/cloudflare/circl/sign/mldsa/mldsa44"
	"github.com/cloudflare/circl/sign/mldsa/mldsa65"
	"github.com/cloudflare/circl/sign/mldsa/mldsa87"
)

// The parameter sets of ML-DSA (FIPS 204). Each is a type of keys.
const (
	MLDSA44 = "ML-DSA-44"
	MLDSA65 = "ML-DSA-65"
	MLDSA87 = "ML-DSA-87"
)

// An mldsaSet is a parameter set. Its object identifier is that of its keys and of its signatures (RFC 9881).
type mldsaSet struct {
	sign.Scheme
	oid asn1.ObjectIdentifier
}

var mldsaSets = map[string]mldsaSet{
	MLDSA44: {mldsa44.Scheme(), asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 3, 17}},
	MLDSA65: {mldsa65.Scheme(), asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 3, 18}},
	MLDSA87: {mldsa87.Scheme(), asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 3, 19}},
}

// MLDSATypes returns the types of ML-DSA keys, the smallest first.
func MLDSATypes() []string { return []string{MLDSA44, MLDSA65, MLDSA87} }

// IsMLDSA reports whether a type of keys is a parameter set of ML-DSA.
func IsMLDSA(typ string) bool {
	_, is := mldsaSets[typ]
	return is
}

// MLDSAOf returns the type of ML-DSA keys that has an object identifier, in dotted form. It is empty for other algorithms.
func MLDSAOf(oid string) string {
	for typ, set := range mldsaSets {
		if set.oid.String() == oid {
			return typ
		}
	}
	return ""
}

// NewMLDSA creates a key from its type and the CKA_VALUE of its public key object.
func NewMLDSA(typ string, value []byte) (*Key, error) {
	set, known := mldsaSets[typ]
	if !known {
		return nil, fmt.Errorf("%q is not a parameter set of ML-DSA", typ)
	}
	if len(value) != set.PublicKeySize() {
		return nil, fmt.Errorf("an %s key of %d bytes", typ, len(value))
	}
	return &Key{Type: typ, point: bytes.Clone(value)}, nil
}

// MLDSA returns an ML-DSA key as CIRCL has it, and nil for other keys.
func (k *Key) MLDSA() sign.PublicKey {
	set, is := mldsaSets[k.Type]
	if !is {
		return nil
	}
	key, _ := set.UnmarshalBinaryPublicKey(k.point) // only the size can be wrong, and NewMLDSA has checked it
	return key
}

// verifyMLDSA verifies pure ML-DSA with an empty context, as X.509 and JWS use it.
func (k *Key) verifyMLDSA(message, signature []byte) bool {
	key := k.MLDSA()
	return key != nil && len(signature) == key.Scheme().SignatureSize() && key.Scheme().Verify(key, message, signature, nil)
}

// MLDSASeedSize is the size of the seed from which an ML-DSA key is computed.
const MLDSASeedSize = 32

// MLDSAExpandedSize returns the size of an expanded private key; 0 for other types than ML-DSA.
func MLDSAExpandedSize(typ string) int {
	if set, known := mldsaSets[typ]; known {
		return set.PrivateKeySize()
	}
	return 0
}

// ExpandMLDSA computes the public key and the expanded private key of a seed.
func ExpandMLDSA(typ string, seed []byte) (public *Key, expanded []byte, err error) {
	set, known := mldsaSets[typ]
	if !known || len(seed) != MLDSASeedSize {
		return nil, nil, fmt.Errorf("not the seed of an %s key", typ)
	}
	_, private := set.DeriveKey(seed)
	if expanded, err = private.MarshalBinary(); err != nil {
		return nil, nil, err
	}
	public, err = OfExpandedMLDSA(typ, expanded)
	return public, expanded, err
}

// OfExpandedMLDSA computes the public key of an expanded private key.
func OfExpandedMLDSA(typ string, expanded []byte) (*Key, error) {
	set, known := mldsaSets[typ]
	if !known || len(expanded) != set.PrivateKeySize() {
		return nil, fmt.Errorf("not an expanded %s key", typ)
	}
	private, err := set.UnmarshalBinaryPrivateKey(expanded)
	if err != nil {
		return nil, err
	}
	value, err := private.Public().(sign.PublicKey).MarshalBinary()
	if err != nil {
		return nil, err
	}
	return NewMLDSA(typ, value)
}

// MLDSAPKCS8 encodes a private key as in RFC 9881, section 6. Some modules need the seed and others the expanded key, so it has both,
// unless seed is nil.
func MLDSAPKCS8(typ string, seed, expanded []byte) []byte {
	inner, _ := asn1.Marshal(expanded) // byte slices always marshal
	if seed != nil {
		clear(inner)
		inner, _ = asn1.Marshal([][]byte{seed, expanded})
	}
	defer clear(inner)
	der, _ := asn1.Marshal(struct {
		Version   int
		Algorithm []asn1.ObjectIdentifier
		Key       []byte
	}{0, []asn1.ObjectIdentifier{mldsaSets[typ].oid}, inner})
	return der
}
