// This file does the padding of RSA-OAEP in Go, for SoftHSM, which lacks a reliable one with SHA-256. The worker then sees package
// keys (see ../doc.go) in plaintext. So it does this only if PadsInSoftware has shown that the token is in its own process, whose
// memory has the keys anyway. The callers of these functions hold Worker.Lock for writing.

package transfer

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

const packageKeySize = 32

// wrapInSoftware reads a package key from the token, and encrypts it for the RSA public key transport.
func wrapInSoftware(w *tokens.Worker, s pkcs11.SessionHandle, transport []byte, key pkcs11.ObjectHandle) ([]byte, error) {
	if _, err := rsaSize(transport); err != nil {
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: "the receiver's transport key is no RSA key"}
	}
	value, err := readPackageKey(w, s, key)
	if err != nil {
		return nil, fmt.Errorf("reading the package key: %w", err)
	}
	defer clear(value)
	return tokens.SoftwareOAEP(transport, value)
}

// unwrapAES unwraps a package key. It calls C_UnwrapKey, unless the worker does RSA-OAEP itself: then the token decrypts by raw
// RSA, and the worker removes the padding and creates the key from its value.
func unwrapAES(w *tokens.Worker, s pkcs11.SessionHandle, by []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte,
	a p11.Attributes) (pkcs11.ObjectHandle, error) {
	if by[0].Mechanism != pkcs11.CKM_RSA_PKCS_OAEP || !w.PadsInSoftware(s) {
		return w.Lib.UnwrapKey(s, by, kek, blob, a)
	}

	// The transport key itself may only unwrap, so a session copy of it decrypts.
	decrypting, err := w.Lib.CopyObject(s, kek, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_DECRYPT, true)})
	if err != nil {
		return 0, err
	}
	defer w.Lib.DestroyObject(s, decrypting)

	if err := w.Lib.DecryptInit(s, p11.Mechanism(pkcs11.CKM_RSA_X_509, nil), decrypting); err != nil {
		return 0, p11.InCall("C_DecryptInit", err)
	}

	padded, err := w.Lib.Decrypt(s, blob)
	defer clear(padded)
	value, ok := unpadOAEP(padded)
	if err != nil || !ok {
		return 0, pkcs11.Error(pkcs11.CKR_WRAPPED_KEY_INVALID)
	}
	return w.Lib.CreateObject(s, p11.With(a, p11.Attr(pkcs11.CKA_VALUE, value)))
}

// unpadOAEP decodes a package key in place, by RFC 8017, 7.1.2, with SHA-256 and no label. Its length is known, so all other bytes are
// compared at once, and the time does not show which one was wrong.
func unpadOAEP(padded []byte) (key []byte, ok bool) {
	zeros := len(padded) - 2*sha256.Size - 2 - packageKeySize
	if zeros < 0 {
		return nil, false
	}
	seed := padded[1 : 1+sha256.Size]
	block := padded[1+sha256.Size:]
	unmask(seed, block)
	unmask(block, seed)
	label := sha256.Sum256(nil)
	want := slices.Concat([]byte{0}, seed, label[:], make([]byte, zeros), []byte{1})
	return padded[len(want):], subtle.ConstantTimeCompare(padded[:len(want)], want) == 1
}

// unmask XORs b with the MGF1 mask of seed.
func unmask(b, seed []byte) {
	for counter := uint32(0); len(b) > 0; counter++ {
		mask := sha256.Sum256(binary.BigEndian.AppendUint32(slices.Clip(seed), counter))
		b = b[subtle.XORBytes(b, b, mask[:]):]
	}
}
