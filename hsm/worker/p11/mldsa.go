// This file supports ML-DSA keys (FIPS 204), whose constants miekg/pkcs11 lacks. The size of such a key is an attribute of its
// own, CKA_PARAMETER_SET.

package worker

import (
	"crypto/rand"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// The constants of ML-DSA in PKCS#11 3.2. Without a parameter, CKM_ML_DSA signs the message itself, with an empty context.
const (
	keyTypeMLDSA     = 0x4A  // CKK_ML_DSA
	mechMLDSAGen     = 0x1C  // CKM_ML_DSA_KEY_PAIR_GEN
	mechMLDSA        = 0x1D  // CKM_ML_DSA
	attrParameterSet = 0x61D // CKA_PARAMETER_SET
)

// parameterSets are the values of CKA_PARAMETER_SET, by type of key.
var parameterSets = map[string]uint{pubkey.MLDSA44: 1, pubkey.MLDSA65: 2, pubkey.MLDSA87: 3}

// parameterSet returns the attribute that gives a template the type of an ML-DSA key.
func parameterSet(typ string) *pkcs11.Attribute { return attr(attrParameterSet, parameterSets[typ]) }

func (o object) isMLDSA() bool {
	kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
	return kt == keyTypeMLDSA
}

// mldsaType returns the type of an ML-DSA key, or "" for other objects and unknown parameter sets.
func (o object) mldsaType() string {
	set, _ := o.ulong(attrParameterSet)
	for typ, n := range parameterSets {
		if n == set && o.isMLDSA() {
			return typ
		}
	}
	return ""
}

// readAs reads attributes of an object whose class is known. For an ML-DSA key, it then reads the attributes of ML-DSA too. Other
// objects are not asked for those, because each attribute that an object lacks costs a call. The caller holds worker.lock.
func (w *worker) readAs(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, class uint, types []uint) (object, error) {
	values, err := w.direct.attributes(s, h, types)
	o := object{class: class, values: values}
	if err != nil || !o.isMLDSA() {
		return o, err
	}
	types = []uint{attrParameterSet}
	if class == pkcs11.CKO_PUBLIC_KEY { // never for a private key, whose CKA_VALUE is the secret
		types = append(types, pkcs11.CKA_VALUE)
	}
	values, err = w.direct.attributes(s, h, types)
	maps.Copy(o.values, values)
	return o, err
}

// noMLDSA replaces the error of a token without ML-DSA, which would blame the wrapped key.
const noMLDSA = "it has no ML-DSA (CKM_ML_DSA of PKCS#11 3.2): use another HSM for such keys"

// lacksMLDSA reports whether a token lists its mechanisms, and CKM_ML_DSA is not among them. The caller holds worker.lock.
func (w *worker) lacksMLDSA(s pkcs11.SessionHandle) bool {
	info, err := w.lib.GetSessionInfo(s)
	if err != nil {
		return false
	}
	list, err := w.lib.GetMechanismList(info.SlotID)
	return err == nil && !slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == mechMLDSA })
}

// softwareMLDSA creates a key for the self-test, as PKCS #8 and SubjectPublicKeyInfo.
func softwareMLDSA(typ string) (private, public []byte, err error) {
	seed := make([]byte, pubkey.MLDSASeedSize)
	rand.Read(seed)
	key, expanded, err := pubkey.ExpandMLDSA(typ, seed)
	if err != nil {
		return nil, nil, err
	}
	return pubkey.MLDSAPKCS8(typ, seed, expanded), key.DER(), nil
}
