package p11

/*
#include "cryptoki.h"

static ulong_t sign(list_t *l, ulong_t s, ulong_t m, void *parameter, ulong_t n, ulong_t key, void *in, ulong_t in_len, void *out, ulong_t *out_len, int *begun) {
	mech_t mech = { m, parameter, n };
	ulong_t rv = ((ulong_t (*)(ulong_t, mech_t *, ulong_t))l->call[SIGN_INIT])(s, &mech, key);
	if (rv != 0) return rv;
	*begun = 1;
	return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t *))l->call[SIGN])(s, in, in_len, out, out_len);
}
static ulong_t decrypt(list_t *l, ulong_t s, ulong_t m, ulong_t hash, ulong_t mgf, void *label, ulong_t label_len, ulong_t key,
		void *in, ulong_t in_len, void *out, ulong_t *out_len, int *begun) {
	oaep_t parameter = { hash, mgf, 1, label_len ? label : NULL, label_len }; // CKZ_DATA_SPECIFIED
	mech_t mech = { m, NULL, 0 };
	if (m == 9) mech.parameter = &parameter, mech.len = sizeof parameter; // CKM_RSA_PKCS_OAEP
	ulong_t rv = ((ulong_t (*)(ulong_t, mech_t *, ulong_t))l->call[DECRYPT_INIT])(s, &mech, key);
	if (rv != 0) return rv;
	*begun = 1;
	return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t *))l->call[DECRYPT])(s, in, in_len, out, out_len);
}
// secret calls the function at init, and the next one.
static ulong_t secret(list_t *l, int init, ulong_t s, ulong_t m, void *iv, ulong_t iv_len, void *aad, ulong_t aad_len, ulong_t tag_bits,
		ulong_t key, void *in, ulong_t in_len, void *out, ulong_t *out_len, int *begun) {
	gcm_t gcm = { iv, iv_len, 8 * iv_len, aad_len ? aad : NULL, aad_len, tag_bits };
	mech_t mech = { m, iv_len ? iv : NULL, iv_len };
	if (m == 0x1087) mech.parameter = &gcm, mech.len = sizeof gcm; // CKM_AES_GCM
	ulong_t rv = ((ulong_t (*)(ulong_t, mech_t *, ulong_t))l->call[init])(s, &mech, key);
	if (rv != 0) return rv;
	*begun = 1;
	return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t *))l->call[init + 1])(s, in_len ? in : out, in_len, out, out_len);
}
*/
import "C"

import (
	"bytes"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// mostSignature is room for any signature: that of ML-DSA-87 has 4,627 bytes.
const mostSignature = 5 << 10

var signatureRooms = sync.Pool{New: func() any { return new([mostSignature]byte) }}

// Sign calls C_SignInit and, once, C_Sign: to ask for the size first can take a device as long as the signature. The parameter stays
// in memory, because tpm2-pkcs11 reads it again in C_Sign. begun reports whether the first call succeeded.
func (c *Cryptoki) Sign(s pkcs11.SessionHandle, m *pkcs11.Mechanism, key pkcs11.ObjectHandle, data []byte) (signature []byte, begun bool, err error) {
	out := signatureRooms.Get().(*[mostSignature]byte)
	defer signatureRooms.Put(out)
	n, started := C.ulong_t(mostSignature), C.int(0)
	err = rv(C.sign(c.list, C.ulong_t(s), C.ulong_t(m.Mechanism), ptr(m.Parameter), C.ulong_t(len(m.Parameter)), C.ulong_t(key),
		ptr(data), C.ulong_t(len(data)), ptr(out[:]), &n, &started))
	if err == nil && n > mostSignature {
		err = pkcs11.Error(pkcs11.CKR_BUFFER_TOO_SMALL)
	}
	if err != nil {
		c.Unfinished.Add(uint64(started))
		return nil, started != 0, err
	}
	defer clear(out[:n]) // it may be a MAC
	return bytes.Clone(out[:n]), true, nil
}

// Decrypt calls C_DecryptInit and, once, C_Decrypt, into memory that can be wiped. begun reports whether the first succeeded.
func (c *Cryptoki) Decrypt(s pkcs11.SessionHandle, p Padding, key pkcs11.ObjectHandle, ciphertext []byte) (plain []byte, begun bool, err error) {
	out := make([]byte, len(ciphertext))
	n, started := C.ulong_t(len(out)), C.int(0)
	err = rv(C.decrypt(c.list, C.ulong_t(s), C.ulong_t(p.Mechanism), C.ulong_t(p.Hash), C.ulong_t(p.Mgf), ptr(p.Label), C.ulong_t(len(p.Label)),
		C.ulong_t(key), ptr(ciphertext), C.ulong_t(len(ciphertext)), ptr(out), &n, &started))
	if err == nil && n > C.ulong_t(len(out)) {
		err = pkcs11.Error(pkcs11.CKR_BUFFER_TOO_SMALL)
	}
	if err != nil {
		clear(out)
		c.Unfinished.Add(uint64(started))
		return nil, started != 0, err
	}
	clear(out[n:])
	return out[:n], true, nil
}

// Secret encrypts, decrypts or computes a MAC, into memory that can be wiped. begun reports whether the first call succeeded.
func (c *Cryptoki) Secret(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, op hsm.SecretOp) (result []byte, begun bool, err error) {
	init := map[hsm.Usage]C.int{hsm.UseSign: C.SIGN_INIT, hsm.UseEncrypt: C.ENCRYPT_INIT, hsm.UseDecrypt: C.DECRYPT_INIT}[op.Usage()]
	iv, out := bytes.Clone(op.IV), make([]byte, len(op.Data)+128)
	n, started := C.ulong_t(len(out)), C.int(0)
	err = rv(C.secret(c.list, init, C.ulong_t(s), C.ulong_t(op.Number()), ptr(iv), C.ulong_t(len(iv)), ptr(op.AAD), C.ulong_t(len(op.AAD)),
		C.ulong_t(8*op.Tag), C.ulong_t(key), ptr(op.Data), C.ulong_t(len(op.Data)), ptr(out), &n, &started))
	switch {
	case err != nil:
	case n > C.ulong_t(len(out)):
		err = pkcs11.Error(pkcs11.CKR_BUFFER_TOO_SMALL)
	case !bytes.Equal(iv, op.IV): // some HSMs choose the IV of GCM themselves, and the caller could never decrypt
		err = pkcs11.Error(pkcs11.CKR_MECHANISM_PARAM_INVALID)
	}
	if err != nil {
		clear(out)
		return nil, started != 0, err
	}
	clear(out[n:])
	return out[:n], true, nil
}

// A Padding is a mechanism for decryption, in the numbers of PKCS#11.
type Padding struct {
	Mechanism, Hash, Mgf uint
	Label                []byte
}
