// This file passes a package key (see doc.go) on to another receiver. It is unwrapped inside the token, and becomes the package
// key of a new export; the keys that it has wrapped are never unwrapped. The key that unwraps it is the backup key, a master
// escrow key, or a relay. A relay is a transport key for one job, between a sender and a receiver that have no scheme in common.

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

// relayBits is the size of a relay's RSA key, the same as that of transport keys.
const relayBits = 3072

// A packageKeyUnwrapper is a private key that unwraps the package keys of one scheme.
type packageKeyUnwrapper struct {
	scheme string
	handle pkcs11.ObjectHandle
	soft   *rsa.PrivateKey // instead of handle, where the worker does RSA-OAEP in software
}

// relay implements hsm.Token.Relay. The reply's Ephemeral is the relay's public key.
func (w *worker) relay(a hsm.ExportArgs) (reply hsm.ExportReply, err error) {
	key := &packageKeyUnwrapper{scheme: a.Scheme}
	reply.Session, err = w.beginTransfer(a.Serial, func(tr *transfer) (err error) {
		tr.unwrapper = key
		if a.Scheme == hsm.SchemeRSA && w.relaysInSoftware(tr.session) {
			if key.soft, err = rsa.GenerateKey(rand.Reader, relayBits); err == nil {
				reply.Ephemeral, err = x509.MarshalPKIXPublicKey(key.soft.Public())
			}
			return err
		}
		return w.withCreateLock(func() (err error) {
			key.handle, reply.Ephemeral, err = w.relayKey(tr.session, a.Scheme)
			return err
		})
	})

	return reply, err
}

// relaysInSoftware takes worker.lock, and calls padsInSoftware.
func (w *worker) relaysInSoftware(s pkcs11.SessionHandle) bool {
	w.lock.Lock()
	defer w.lock.Unlock()
	return w.padsInSoftware(s)
}

// relayKey creates a transport key in the session. The caller holds worker.lock for writing.
func (w *worker) relayKey(s pkcs11.SessionHandle, scheme string) (pkcs11.ObjectHandle, []byte, error) {
	switch scheme {
	case hsm.Scheme:
		return w.ecPair(s, "P-521", false)
	case hsm.SchemeRSA:
		public, private, err := w.generateIn(s, hsm.KeySpec{Type: "RSA", Bits: relayBits, Usage: hsm.UseUnwrap}, false)
		if err != nil {
			return 0, nil, err
		}
		o, err := w.readPublicKey(s, public)
		return private, publicOf(o), err
	}
	return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("no relay receives by the scheme %q", scheme)}
}

// handOn unwraps a package key that was wrapped for the backup key or a relay, and makes it the package key of a new export.
func (w *worker) handOn(a hsm.HandOnArgs) (hsm.ExportReply, error) {
	from, err := w.transferByID(a.Session)
	if err != nil {
		return hsm.ExportReply{}, err
	}
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.unwrapper == nil {
		return hsm.ExportReply{}, &hsm.Error{Code: hsm.TooFew, Object: "backup key", Detail: "it is not open"}
	}
	return w.beginRelayedExport(from.serial, *from.unwrapper, hsm.Envelope{Ephemeral: a.Ephemeral, Context: a.Context, PackageKey: a.PackageKey}, true)
}

// rewrap is like handOn, for a package key that was wrapped for a key on the token. It is passed on by the same scheme, which may
// be the only one that the token has.
func (w *worker) rewrap(a hsm.ImportArgs) (hsm.ExportReply, error) {
	key, err := w.handleOf(a.Transport)
	if err != nil {
		return hsm.ExportReply{}, err
	}
	e := hsm.Envelope{Ephemeral: a.Ephemeral, Context: a.Context, PackageKey: a.PackageKey}
	return w.beginRelayedExport(a.Serial, packageKeyUnwrapper{scheme: a.Scheme, handle: key}, e, a.Scheme != hsm.SchemeRSA)
}

// beginRelayedExport begins an export whose package key is unwrapped from an envelope. If agree is set, it also creates an
// ephemeral key, so that the package key can be wrapped for receivers by ECDH as well as by RSA.
func (w *worker) beginRelayedExport(serial string, by packageKeyUnwrapper, e hsm.Envelope, agree bool) (reply hsm.ExportReply, err error) {
	if n := len(e.PackageKey); n == 0 || n > hsm.MaxPackageKey || (n == 40) == (by.scheme == hsm.SchemeRSA) {
		return reply, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("package key of %d bytes", n)}
	}
	reply.Session, err = w.beginTransfer(serial, func(tr *transfer) error {
		tr.relayed = true
		return w.withWriteLock(func() (err error) {
			if tr.packageKey, err = w.unwrapForRelay(tr.session, by, e); err == nil && agree {
				tr.ephemeralKey, reply.Ephemeral, err = w.ecPair(tr.session, "P-521", false)
			}
			return err
		})
	})
	return reply, err
}

// unwrapForRelay unwraps a package key with the attributes that an export needs: it is extractable, so that it can be wrapped for
// the next receiver, and may only wrap. The caller holds worker.lock for writing.
func (w *worker) unwrapForRelay(s pkcs11.SessionHandle, by packageKeyUnwrapper, e hsm.Envelope) (pkcs11.ObjectHandle, error) {
	wrong := func(err error) (pkcs11.ObjectHandle, error) {
		return 0, &hsm.Error{Code: hsm.BadWrapped, Object: "package key", Detail: "it is not for this key, or was changed: " + err.Error()}
	}

	if by.soft != nil {
		value, err := rsa.DecryptOAEP(sha256.New(), nil, by.soft, e.PackageKey, nil)
		if err != nil {
			return wrong(err)
		}
		defer clear(value)
		return w.knownKey(s, value, hsm.UseWrap, true)
	}

	how := oaep()
	kek := by.handle
	if by.scheme != hsm.SchemeRSA {
		derived, err := w.deriveKEK(s, by.handle, e.Ephemeral, e.Context, hsm.UseUnwrap)
		if err != nil {
			return 0, err
		}
		defer w.lib.DestroyObject(s, derived)
		how = mechanism(w.kwp(s), nil)
		kek = derived
	}

	key, err := w.unwrapAES(s, how, kek, e.PackageKey, sessionSecret(pkcs11.CKK_AES, hsm.UseWrap, attr(pkcs11.CKA_EXTRACTABLE, true)))
	if err != nil {
		return wrong(err)
	}
	return key, nil
}

// readPackageKey returns the value of a package key. It wraps the key, and unwraps it as a copy that is not sensitive. The caller
// holds worker.lock for writing.
func (w *worker) readPackageKey(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
	kek, err := w.lib.GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil), sessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, aes32()...))
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, kek)

	blob, err := w.direct.wrapKey(s, w.kwp(s), kek, key, 64)
	if err != nil {
		return nil, err
	}

	readable, err := w.lib.UnwrapKey(s, mechanism(w.kwp(s), nil), kek, blob, attributes{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_SENSITIVE, false), attr(pkcs11.CKA_EXTRACTABLE, true),
	})
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, readable)

	values, err := w.direct.attributes(s, readable, []uint{pkcs11.CKA_VALUE})
	if err == nil && len(values[pkcs11.CKA_VALUE]) != 32 {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not show it"}
	}
	return values[pkcs11.CKA_VALUE], err
}

// bond implements hsm.Export.Bond. It wraps a context under the package key, which only a token with that key can do.
func (w *worker) bond(a hsm.BondArgs) (reply hsm.BytesReply, err error) {
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Context) != 32 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "the context has 32 bytes"}
	}

	tr.mu.Lock()
	defer tr.mu.Unlock()
	err = w.withWriteLock(func() error {
		context, err := w.knownKey(tr.session, a.Context, 0, true)
		if err != nil {
			return err
		}
		defer w.lib.DestroyObject(tr.session, context)
		reply.Bytes, err = w.direct.wrapKey(tr.session, w.kwp(tr.session), tr.packageKey, context, 64)
		return err
	})

	return reply, failure("package key", err)
}
