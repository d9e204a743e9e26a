// This file wraps AES keys by RSA-OAEP, as hsm.SchemeRSA does with the package key (see ../doc.go). That scheme is for HSMs that
// cannot derive a wrapping key by ECDH.

package transfer

import (
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// wrapForRSA wraps an AES key for the RSA public key transport, a SubjectPublicKeyInfo. The caller holds Worker.Lock for writing.
func wrapForRSA(w *tokens.Worker, s pkcs11.SessionHandle, transport []byte, key pkcs11.ObjectHandle) ([]byte, error) {
	if w.PadsInSoftware(s) {
		return wrapInSoftware(w, s, transport, key)
	}
	public, err := receiverKey(w, s, transport)
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, public)
	blob, err := w.Direct.WrapKey(s, pkcs11.CKM_RSA_PKCS_OAEP, public, key, hsm.MaxPackageKey)
	if err != nil {
		return nil, fmt.Errorf("wrapping the package key: %w", err)
	}
	return blob, nil
}
