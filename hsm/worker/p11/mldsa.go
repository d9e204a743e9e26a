// This file supports ML-DSA keys (FIPS 204), whose constants miekg/pkcs11 lacks. The size of such a key is an attribute of its
// own, CKA_PARAMETER_SET.

package p11

import (
	"crypto/rand"

	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// The constants of ML-DSA in PKCS#11 3.2. Without a parameter, CKM_ML_DSA signs the message itself, with an empty context.
const (
	KeyTypeMLDSA     = 0x4A  // CKK_ML_DSA
	MechMLDSAGen     = 0x1C  // CKM_ML_DSA_KEY_PAIR_GEN
	MechMLDSA        = 0x1D  // CKM_ML_DSA
	AttrParameterSet = 0x61D // CKA_PARAMETER_SET
)

// parameterSets are the values of CKA_PARAMETER_SET, by type of key.
var parameterSets = map[string]uint{pubkey.MLDSA44: 1, pubkey.MLDSA65: 2, pubkey.MLDSA87: 3}

// ParameterSet returns the attribute that gives a template the type of an ML-DSA key.
func ParameterSet(typ string) *pkcs11.Attribute { return Attr(AttrParameterSet, parameterSets[typ]) }

func (o Object) IsMLDSA() bool {
	kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
	return kt == KeyTypeMLDSA
}

// MLDSAType returns the type of an ML-DSA key, or "" for other objects and unknown parameter sets.
func (o Object) MLDSAType() string {
	set, _ := o.Ulong(AttrParameterSet)
	for typ, n := range parameterSets {
		if n == set && o.IsMLDSA() {
			return typ
		}
	}
	return ""
}

// SoftwareMLDSA creates a key for the self-test, as PKCS #8 and SubjectPublicKeyInfo.
func SoftwareMLDSA(typ string) (private, public []byte, err error) {
	seed := make([]byte, pubkey.MLDSASeedSize)
	rand.Read(seed)
	key, expanded, err := pubkey.ExpandMLDSA(typ, seed)
	if err != nil {
		return nil, nil, err
	}
	return pubkey.MLDSAPKCS8(typ, seed, expanded), key.DER(), nil
}
