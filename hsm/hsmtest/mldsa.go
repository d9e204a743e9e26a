package hsmtest

import (
	"slices"

	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// GenerateMLDSA creates an extractable ML-DSA key pair.
func (f *Foreign) GenerateMLDSA(typ, id, label string) {
	f.t.Helper()
	const generator, parameterSet = 0x1C, 0x61D // CKM_ML_DSA_KEY_PAIR_GEN, CKA_PARAMETER_SET
	f.GeneratePair(generator,
		Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label,
			pkcs11.CKA_VERIFY: true, parameterSet: 1 + slices.Index(pubkey.MLDSATypes(), typ)},
		Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_SIGN: true,
			pkcs11.CKA_PRIVATE: true, pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: true})
}
