// This file passes a package key (see ../doc.go) on to another receiver. It is unwrapped inside the token, and becomes the package
// key of a new export; the keys that it has wrapped are never unwrapped. The key that unwraps it is the backup key, a master
// escrow key, or a relay. A relay is a transport key for one job, between a sender and a receiver that have no scheme in common.

package transfer

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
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

// Relay implements hsm.Token.Relay. The reply's Ephemeral is the relay's public key.
func Relay(w *tokens.Worker, a hsm.ExportArgs) (reply hsm.ExportReply, err error) {
	key := &packageKeyUnwrapper{scheme: a.Scheme}
	reply.Session, err = beginTransfer(w, a.Serial, func(tr *Transfer) (err error) {
		tr.unwrapper = key
		if a.Scheme == hsm.SchemeRSA && relaysInSoftware(w, tr.Session) {
			if key.soft, err = rsa.GenerateKey(rand.Reader, relayBits); err == nil {
				reply.Ephemeral, err = x509.MarshalPKIXPublicKey(key.soft.Public())
			}
			return err
		}
		return w.WithCreateLock(func() (err error) {
			key.handle, reply.Ephemeral, err = relayKey(w, tr.Session, a.Scheme)
			return err
		})
	})

	return reply, err
}

// relaysInSoftware takes Worker.Lock, and calls PadsInSoftware.
func relaysInSoftware(w *tokens.Worker, s pkcs11.SessionHandle) bool {
	w.Lock.Lock()
	defer w.Lock.Unlock()
	return w.PadsInSoftware(s)
}

// relayKey creates a transport key in the session. The caller holds Worker.Lock for writing.
func relayKey(w *tokens.Worker, s pkcs11.SessionHandle, scheme string) (pkcs11.ObjectHandle, []byte, error) {
	switch scheme {
	case hsm.Scheme:
		return ECPair(w, s, "P-521", false)
	case hsm.SchemeRSA:
		public, private, err := w.GenerateIn(s, hsm.KeySpec{Type: "RSA", Bits: relayBits, Usage: hsm.UseUnwrap}, false)
		if err != nil {
			return 0, nil, err
		}
		o, err := w.ReadPublicKey(s, public)
		return private, p11.PublicOf(o), err
	}
	return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("no relay receives by the scheme %q", scheme)}
}

// UnwrapForRewrap unwraps a package key that was wrapped for the backup key or a relay, and makes it the package key of a new export.
func UnwrapForRewrap(w *tokens.Worker, a hsm.UnwrapForRewrapArgs) (hsm.ExportReply, error) {
	from, err := transferByID(w, a.Session)
	if err != nil {
		return hsm.ExportReply{}, err
	}
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.unwrapper == nil {
		return hsm.ExportReply{}, &hsm.Error{Code: hsm.TooFew, Object: "backup key", Detail: "it is not open"}
	}
	return beginRelayedExport(w, from.Serial, *from.unwrapper, hsm.Envelope{Ephemeral: a.Ephemeral, Context: a.Context, PackageKey: a.PackageKey}, true)
}

// Rewrap is like UnwrapForRewrap, for a package key that was wrapped for a key on the token. It is passed on by the same scheme, which may
// be the only one that the token has.
func Rewrap(w *tokens.Worker, a hsm.ImportArgs) (hsm.ExportReply, error) {
	key, err := w.HandleOf(a.Transport)
	if err != nil {
		return hsm.ExportReply{}, err
	}
	e := hsm.Envelope{Ephemeral: a.Ephemeral, Context: a.Context, PackageKey: a.PackageKey}
	return beginRelayedExport(w, a.Serial, packageKeyUnwrapper{scheme: a.Scheme, handle: key}, e, a.Scheme != hsm.SchemeRSA)
}

// beginRelayedExport begins an export whose package key is unwrapped from an envelope. If agree is set, it also creates an
// ephemeral key, so that the package key can be wrapped for receivers by ECDH as well as by RSA.
func beginRelayedExport(w *tokens.Worker, serial string, by packageKeyUnwrapper, e hsm.Envelope, agree bool) (reply hsm.ExportReply, err error) {
	if n := len(e.PackageKey); n == 0 || n > hsm.MaxPackageKey || (n == 40) == (by.scheme == hsm.SchemeRSA) {
		return reply, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("package key of %d bytes", n)}
	}
	reply.Session, err = beginTransfer(w, serial, func(tr *Transfer) error {
		tr.relayed = true
		return w.WithWriteLock(func() (err error) {
			if tr.packageKey, err = unwrapForRelay(w, tr.Session, by, e); err == nil && agree {
				tr.ephemeralKey, reply.Ephemeral, err = ECPair(w, tr.Session, "P-521", false)
			}
			return err
		})
	})
	return reply, err
}

// unwrapForRelay unwraps a package key with the attributes that an export needs: it is extractable, so that it can be wrapped for
// the next receiver, and may only wrap. The caller holds Worker.Lock for writing.
func unwrapForRelay(w *tokens.Worker, s pkcs11.SessionHandle, by packageKeyUnwrapper, e hsm.Envelope) (pkcs11.ObjectHandle, error) {
	wrong := func(err error) (pkcs11.ObjectHandle, error) {
		return 0, &hsm.Error{Code: hsm.BadWrapped, Object: "package key", Detail: "it is not for this key, or was changed: " + err.Error()}
	}

	if by.soft != nil {
		value, err := rsa.DecryptOAEP(sha256.New(), nil, by.soft, e.PackageKey, nil)
		if err != nil {
			return wrong(err)
		}
		defer clear(value)
		return w.KnownKey(s, value, hsm.UseWrap, true)
	}

	how := p11.OAEP()
	kek := by.handle
	if by.scheme != hsm.SchemeRSA {
		derived, err := deriveKEK(w, s, by.handle, e.Ephemeral, e.Context, hsm.UseUnwrap)
		if err != nil {
			return 0, err
		}
		defer w.Lib.DestroyObject(s, derived)
		how = p11.Mechanism(w.KWP(s), nil)
		kek = derived
	}

	key, err := unwrapAES(w, s, how, kek, e.PackageKey, p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap, p11.Attr(pkcs11.CKA_EXTRACTABLE, true)))
	if err != nil {
		return wrong(err)
	}
	return key, nil
}

// readPackageKey returns the value of a package key. It wraps the key, and unwraps it as a copy that is not sensitive. The caller
// holds Worker.Lock for writing.
func readPackageKey(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
	kek, err := w.Lib.GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil), p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, aes32()...))
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, kek)

	blob, err := w.Direct.WrapKey(s, w.KWP(s), kek, key, 64)
	if err != nil {
		return nil, err
	}

	readable, err := w.Lib.UnwrapKey(s, p11.Mechanism(w.KWP(s), nil), kek, blob, p11.Attributes{
		p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_SENSITIVE, false), p11.Attr(pkcs11.CKA_EXTRACTABLE, true),
	})
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, readable)

	values, err := w.Direct.Attributes(s, readable, []uint{pkcs11.CKA_VALUE})
	if err == nil && len(values[pkcs11.CKA_VALUE]) != 32 {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not show it"}
	}
	return values[pkcs11.CKA_VALUE], err
}

// Bond implements hsm.Export.Bond. It wraps a context under the package key, which only a token with that key can do.
func Bond(w *tokens.Worker, a hsm.BondArgs) (reply hsm.BytesReply, err error) {
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Context) != 32 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "the context has 32 bytes"}
	}

	tr.mu.Lock()
	defer tr.mu.Unlock()
	err = w.WithWriteLock(func() error {
		context, err := w.KnownKey(tr.Session, a.Context, 0, true)
		if err != nil {
			return err
		}
		defer w.Lib.DestroyObject(tr.Session, context)
		reply.Bytes, err = w.Direct.WrapKey(tr.Session, w.KWP(tr.Session), tr.packageKey, context, 64)
		return err
	})

	return reply, p11.Failure("package key", err)
}
