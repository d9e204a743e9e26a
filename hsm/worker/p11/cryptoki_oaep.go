// This file wraps keys by RSA-OAEP with a chosen hash.

package p11

/*
#include <stddef.h>

typedef unsigned long ck_ulong;

// wrap_oaep calls C_WrapKey, which is at position 60 of the function list, with CKM_RSA_PKCS_OAEP and no label.
static ck_ulong wrap_oaep(void *functions, ck_ulong s, ck_ulong hash, ck_ulong mgf, ck_ulong kek, ck_ulong key, void *out, ck_ulong *n) {
	struct { unsigned char major, minor; void *call[68]; } *list = functions;
	struct { ck_ulong hash, mgf, source; void *label; ck_ulong len; } parameter = { hash, mgf, 1, NULL, 0 };
	struct { ck_ulong mechanism; void *parameter; ck_ulong len; } mech = { 9, &parameter, sizeof parameter };
	return ((ck_ulong (*)(ck_ulong, void *, ck_ulong, ck_ulong, void *, ck_ulong *))list->call[60])(s, &mech, kek, key, out, n);
}
*/
import "C"

import (
	"crypto"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An OAEPHash is a hash for the label and for MGF1.
type OAEPHash struct {
	Hash      crypto.Hash
	mechanism uint
	mgf       uint
}

// OAEPHashes are in the order of preference.
var OAEPHashes = []OAEPHash{
	{crypto.SHA256, pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256},
	{crypto.SHA384, pkcs11.CKM_SHA384, pkcs11.CKG_MGF1_SHA384},
	{crypto.SHA512, pkcs11.CKM_SHA512, pkcs11.CKG_MGF1_SHA512},
	{crypto.SHA1, pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1},
}

func OAEPHashOf(hash crypto.Hash) (OAEPHash, error) {
	for _, h := range OAEPHashes {
		if h.Hash == hash {
			return h, nil
		}
	}
	return OAEPHash{}, &hsm.Error{Code: hsm.BadInput, Detail: "RSA-OAEP needs SHA-1, SHA-256, SHA-384 or SHA-512"}
}

func (h OAEPHash) OAEP() []*pkcs11.Mechanism {
	return Mechanism(pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.NewOAEPParams(h.mechanism, h.mgf, pkcs11.CKZ_DATA_SPECIFIED, nil))
}

// WrapOAEP wraps an AES key for a public key, in one call like WrapKey.
func (c *Cryptoki) WrapOAEP(s pkcs11.SessionHandle, h OAEPHash, public, key pkcs11.ObjectHandle) ([]byte, error) {
	out := make([]byte, 1024) // for RSA 8192
	n := C.ck_ulong(len(out))
	code := C.wrap_oaep(unsafe.Pointer(c.list), C.ck_ulong(s), C.ck_ulong(h.mechanism), C.ck_ulong(h.mgf), C.ck_ulong(public), C.ck_ulong(key), ptr(out), &n)
	if code == 0 && n > C.ck_ulong(len(out)) {
		code = pkcs11.CKR_BUFFER_TOO_SMALL
	}
	if code != 0 {
		return nil, InCall("C_WrapKey", pkcs11.Error(code))
	}
	return out[:n], nil
}

// OAEP returns the RSA-OAEP mechanism of SchemeRSA: SHA-256 for both hashes, and no label.
func OAEP() []*pkcs11.Mechanism {
	return Mechanism(pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.NewOAEPParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, pkcs11.CKZ_DATA_SPECIFIED, nil))
}
