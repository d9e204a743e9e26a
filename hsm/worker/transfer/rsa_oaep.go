// This file wraps AES keys by RSA-OAEP, as hsm.SchemeRSA does with the package key (see doc.go). That scheme is for HSMs that
// cannot derive a wrapping key by ECDH.

package worker

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// oaep returns the RSA-OAEP mechanism of SchemeRSA: SHA-256 for both hashes, and no label.
func oaep() []*pkcs11.Mechanism {
	return mechanism(pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.NewOAEPParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, pkcs11.CKZ_DATA_SPECIFIED, nil))
}

// wrapForRSA wraps an AES key for the RSA public key transport, a SubjectPublicKeyInfo. The caller holds worker.lock for writing.
func (w *worker) wrapForRSA(s pkcs11.SessionHandle, transport []byte, key pkcs11.ObjectHandle) ([]byte, error) {
	if w.padsInSoftware(s) {
		return w.wrapInSoftware(s, transport, key)
	}
	public, err := w.receiverKey(s, transport)
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, public)
	blob, err := w.direct.wrapKey(s, pkcs11.CKM_RSA_PKCS_OAEP, public, key, hsm.MaxPackageKey)
	if err != nil {
		return nil, fmt.Errorf("wrapping the package key: %w", err)
	}
	return blob, nil
}

// unwrapKnown creates a secret key with a given value, on a token that takes none in plaintext. It encrypts the value for a
// temporary RSA key, and unwraps it with that. The caller holds worker.lock for writing.
func (w *worker) unwrapKnown(s pkcs11.SessionHandle, value []byte, a attributes) (pkcs11.ObjectHandle, error) {
	public, private, err := w.generateIn(s, hsm.KeySpec{Type: "RSA", Bits: 2048, Usage: hsm.UseUnwrap}, false)
	if err != nil {
		return 0, err
	}
	defer w.lib.DestroyObject(s, public)
	defer w.lib.DestroyObject(s, private)

	o, err := w.readPublicKey(s, public)
	if err != nil {
		return 0, err
	}

	blob, err := softwareOAEP(publicOf(o), value)
	if err != nil {
		return 0, err
	}
	return w.lib.UnwrapKey(s, oaep(), private, blob, a)
}

func softwareOAEP(spki, plain []byte) ([]byte, error) {
	key, err := x509.ParsePKIXPublicKey(spki)
	if err != nil {
		return nil, err
	}
	public, ok := key.(*rsa.PublicKey)
	if !ok {
		return nil, fmt.Errorf("the new RSA key is listed as %T", key)
	}
	return rsa.EncryptOAEP(sha256.New(), rand.Reader, public, plain, nil)
}
