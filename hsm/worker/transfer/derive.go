// This file derives the keys that wrap package keys, by ECDH and AES-CBC. None of them leaves the token.

package transfer

import (
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// deriveKEK derives the key that wraps a package key: ECDH between an EC key and a point, then a key derivation over the
// context. The caller holds the lock for writing, and destroys the result.
func deriveKEK(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point, context []byte, u hsm.Usage,
	more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	if err := p11.CheckP521(point); err != nil {
		return 0, err
	}
	if len(context) != 32 {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "the context has 32 bytes"}
	}
	shared, err := agreeInside(w, s, key, point)
	if err != nil {
		return 0, err
	}
	defer discard(w, s, shared)
	return subKey(w, s, shared, context, u, more...)
}

func aes32() p11.Attributes {
	return p11.Attributes{p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, false)}
}

// agreeInside keeps the shared secret of an EC key and a point inside, as an AES key (its last 32 bytes) from which others can
// be derived. The caller holds the lock for writing, and destroys the result.
func agreeInside(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point []byte) (pkcs11.ObjectHandle, error) {
	shared, err := w.Lib.DeriveKey(s, p11.Mechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, point)),
		key, p11.SessionSecret(pkcs11.CKK_AES, hsm.UseDerive, aes32()...))
	if err != nil {
		return 0, fmt.Errorf("agreeing on a key: %w", err)
	}
	return shared, nil
}

// subKey derives a key for one use from another: AES-CBC over 32 bytes of context (IV zero). The caller holds the lock for
// writing, and destroys the result.
func subKey(w *tokens.Worker, s pkcs11.SessionHandle, from pkcs11.ObjectHandle, context []byte, u hsm.Usage,
	more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	parameter, free := p11.CbcData(context)
	defer free()
	key, err := w.Lib.DeriveKey(s, p11.Mechanism(p11.MechCBCEncrypt, parameter), from, p11.SessionSecret(pkcs11.CKK_AES, u, append(aes32(), more...)...))
	if err != nil {
		return 0, fmt.Errorf("deriving a key: %w", err)
	}
	return key, nil
}
