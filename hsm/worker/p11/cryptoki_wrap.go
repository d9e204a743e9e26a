package p11

/*
#include "cryptoki.h"

static oaep_t oaep = { 0x250, 2, 1, NULL, 0 }; // CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED
static rsa_aes_t rsa_aes = { 256, &oaep };
static rsa_aes_t *whole(void) { return &rsa_aes; }

static ulong_t wrap_key(list_t *l, ulong_t s, ulong_t m, ulong_t kek, ulong_t key, void *out, ulong_t *n) {
	mech_t mech = { m, NULL, 0 };
	if (m == 9) mech.parameter = &oaep, mech.len = sizeof oaep; // CKM_RSA_PKCS_OAEP
	if (m == 0x1054) mech.parameter = &rsa_aes, mech.len = sizeof rsa_aes; // CKM_RSA_AES_KEY_WRAP
	return ((ulong_t (*)(ulong_t, mech_t *, ulong_t, ulong_t, void *, ulong_t *))l->call[WRAP_KEY])(s, &mech, kek, key, out, n);
}
*/
import "C"

import (
	"bytes"
	"unsafe"

	"github.com/miekg/pkcs11"
)

// WrapKey calls C_WrapKey once with room for size bytes. The parameters of RSA-OAEP are those of oaep.
func (c *Cryptoki) WrapKey(s pkcs11.SessionHandle, mechanism uint, kek, key pkcs11.ObjectHandle, size int) ([]byte, error) {
	out := unsafe.Slice((*byte)(C.calloc(1, C.size_t(size))), size) // mostly unused, so it is kept from the garbage collector
	defer C.free(unsafe.Pointer(unsafe.SliceData(out)))
	n := C.ulong_t(size)
	if err := rv(C.wrap_key(c.list, C.ulong_t(s), C.ulong_t(mechanism), C.ulong_t(kek), C.ulong_t(key), ptr(out), &n)); err != nil {
		return nil, InCall("C_WrapKey", err)
	}
	if n > C.ulong_t(size) {
		return nil, pkcs11.Error(pkcs11.CKR_BUFFER_TOO_SMALL)
	}
	return bytes.Clone(out[:n]), nil
}

// RSAAESWrapParameter is the parameter of CKM_RSA_AES_KEY_WRAP (CK_RSA_AES_KEY_WRAP_PARAMS): an AES-256 key, and RSA-OAEP as oaep has it.
func RSAAESWrapParameter() []byte {
	p := C.whole()
	return C.GoBytes(unsafe.Pointer(p), C.int(unsafe.Sizeof(*p)))
}
