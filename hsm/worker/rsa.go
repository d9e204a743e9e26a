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

// wrapForRSA wraps an AES key for the owner of an RSA key. The caller holds the lock for writing.
func (w *worker) wrapForRSA(s pkcs11.SessionHandle, transport []byte, key pkcs11.ObjectHandle) ([]byte, error) {
	public, err := w.receiverKey(s, transport)
	if err != nil {
		return nil, err
	}
	defer w.ctx.DestroyObject(s, public)
	blob, err := w.direct.wrapKey(s, pkcs11.CKM_RSA_PKCS_OAEP, public, key, hsm.MaxPackageKey)
	if err != nil {
		return nil, fmt.Errorf("wrapping the package key: %w", err)
	}
	return blob, nil
}

// testRSA wraps and opens package keys by SchemeRSA. A key that is wrapped in software shows that the token is compatible.
func (w *worker) testRSA(s pkcs11.SessionHandle) (only string, err error) {
	err = w.adding(func() error {
		public, private, err := w.generateIn(s, hsm.KeySpec{Type: "RSA", Bits: 2048, Usage: hsm.UseUnwrap}, false)
		if err != nil {
			return err
		}
		o, err := w.numbers(s, public)
		if err != nil {
			return err
		}
		transport := publicOf(o)
		foreign, err := softwareOAEP(transport, kwpKey)
		if err != nil {
			return err
		}
		known, err := w.knownKey(s, kwpKey, hsm.UseWrap, true)
		if err != nil {
			return err
		}
		own, sent := w.wrapForRSA(s, transport, known)
		if received := w.unwrapKnown(s, private, foreign); received != nil {
			if sent == nil {
				only = hsm.OnlySend
			}
			return received
		}
		if sent == nil {
			sent = w.unwrapKnown(s, private, own)
		}
		if sent != nil {
			only = hsm.OnlyReceive
		}
		return sent
	})
	return only, err
}

// unwrapKnown unwraps a known package key, and with it a known secret.
func (w *worker) unwrapKnown(s pkcs11.SessionHandle, transport pkcs11.ObjectHandle, packageKey []byte) error {
	tr := &transfer{session: s}
	if err := w.unwrapPackageKey(tr, oaep(), transport, packageKey); err != nil {
		return err
	}
	_, err := w.ctx.UnwrapKey(s, mechanism(w.kwp(s), nil), tr.secret, kwpBlob, sessionSecret(pkcs11.CKK_AES, hsm.UseSign, attr(pkcs11.CKA_EXTRACTABLE, false)))
	return err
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
