// This file has the operations with which applications protect data keys (envelope encryption): ECDH with a key on the token,
// wrapping an AES key, and unwrapping one into a session for a single use. It also tests which of these a token does correctly.

package worker

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// withNamed runs f with a key that has the expected ID and label, and none of the forbidden usages. It checks that before and
// after, because the result cannot be verified, and another program may replace or change the key. The caller holds worker.lock
// for writing.
func (w *worker) withNamed(s pkcs11.SessionHandle, key hsm.NamedRef, forbidden hsm.Usage, f func(pkcs11.ObjectHandle) ([]byte, error)) ([]byte, error) {
	h, err := w.handleOf(key.Ref)
	if err == nil {
		err = w.checkNamed(s, h, key, forbidden)
	}
	if err != nil {
		return nil, err
	}
	result, err := f(h)
	if err = cmp.Or(w.checkNamed(s, h, key, forbidden), err); err != nil {
		clear(result)
		return nil, err
	}
	return result, nil
}

// withDataKey runs f in a new session, with the key that a request names. It excludes other calls, so that no listing sees the
// objects that f creates.
func (w *worker) withDataKey(a hsm.DataKeyArgs, forbidden hsm.Usage,
	f func(pkcs11.SessionHandle, pkcs11.ObjectHandle) ([]byte, error)) (r hsm.BytesReply, err error) {
	err = w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error {
		return w.withWriteLock(func() (err error) {
			r.Bytes, err = w.withNamed(s, a.Key, forbidden, func(h pkcs11.ObjectHandle) ([]byte, error) { return f(s, h) })
			return err
		})
	})
	return r, failure("token "+a.Serial, err)
}

// derive implements hsm.Token.Derive.
func (w *worker) derive(a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	return w.withDataKey(a, 0, func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
		secret, err := w.agreeIn(s, key, a.Input)
		defer clear(secret)
		if err != nil {
			return nil, refusedUse(err)
		}
		zeros := len(a.Input)/2 - len(secret) // some modules leave out leading zeros
		if zeros < 0 || zeros > 8 {
			return nil, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("ECDH gave %d bytes", len(secret))}
		}
		return append(make([]byte, zeros), secret...), nil
	})
}

// refusedUse turns an error into hsm.Unsupported if another attempt on this token would fail in the same way.
func refusedUse(err error) error {
	if returned(err, lacksParameters...) || refusesTemplate(err) ||
		returned(err, pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, pkcs11.CKR_KEY_NOT_WRAPPABLE, pkcs11.CKR_KEY_UNEXTRACTABLE) {
		return explain(err, hsm.Unsupported, "", "")
	}
	return err
}

func (w *worker) wrappingNumber(s pkcs11.SessionHandle, m hsm.Mechanism) uint {
	if m == hsm.AESKW {
		return pkcs11.CKM_AES_KEY_WRAP
	}
	return w.kwp(s)
}

func (w *worker) wrapDataKey(a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	return w.withDataKey(a, hsm.OpensWrapped, func(s pkcs11.SessionHandle, kek pkcs11.ObjectHandle) ([]byte, error) {
		return w.withNamed(s, a.Target, hsm.ProtectsKeys, func(key pkcs11.ObjectHandle) ([]byte, error) {
			blob, err := w.direct.wrapKey(s, w.wrappingNumber(s, a.Mechanism), kek, key, 64)
			return blob, refusedUse(err)
		})
	})
}

// useDataKey unwraps an AES key into the session, runs the operation of the request with it if there is one, and destroys it.
func (w *worker) useDataKey(a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	defer clear(a.Op.Data)
	return w.withDataKey(a, hsm.OpensWrapped, func(s pkcs11.SessionHandle, kek pkcs11.ObjectHandle) ([]byte, error) {
		key, err := w.lib.UnwrapKey(s, mechanism(w.wrappingNumber(s, a.Mechanism), nil), kek, a.Input,
			sessionSecret(pkcs11.CKK_AES, hsm.UseEncrypt|hsm.UseDecrypt, attr(pkcs11.CKA_EXTRACTABLE, false)))
		if err = refusedUse(err); hsm.CodeOf(err) == hsm.Unsupported || returned(err, notByCiphertext...) {
			return nil, err
		} else if err != nil {
			return nil, explain(err, hsm.BadWrapped, "", "")
		}
		defer w.lib.DestroyObject(s, key)

		if a.Op.Mechanism == "" {
			return nil, nil
		}

		result, bad, err := w.applySecret(s, key, a.Op)
		if bad {
			err = &hsm.Error{Code: hsm.BadCiphertext}
		}
		return result, err
	})
}

// kwBlob is the test vector for RFC 3394: kwpSecret, wrapped under kwpKey.
var kwBlob = []byte{
	0x0f, 0x4b, 0x75, 0x29, 0xe0, 0x80, 0x67, 0xfd, 0x92, 0xd5, 0x9e, 0xf1, 0x49, 0xce, 0xc3, 0x0d, 0x22, 0x25, 0x9c, 0x9a,
	0xfa, 0x18, 0xf0, 0x62, 0xa3, 0xfb, 0x97, 0x93, 0x20, 0x31, 0x01, 0x9d, 0x1d, 0xb0, 0xde, 0x04, 0x4f, 0x64, 0xf6, 0x8a,
}

// testDataKeys implements hsm.Token.DataKeyMechanisms. A list of mechanisms shows neither whether an HSM releases a shared secret,
// nor whether other HSMs can unwrap what it wraps.
func (w *worker) testDataKeys(a hsm.TokenArgs) (passed []hsm.Mechanism, err error) {
	if w.profile.NoOwnKeys {
		return nil, nil
	}

	err = w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error {
		return w.withWriteLock(func() error {
			results := map[hsm.Mechanism]error{}
			results[hsm.ECDH] = w.testECDH(s)
			results[hsm.AESKW] = w.testWrapping(s, pkcs11.CKM_AES_KEY_WRAP, kwBlob)
			results[hsm.AESKWP] = w.testKWP(s, w.kwp(s))

			for m, err := range results {
				if err == nil {
					passed = append(passed, m)
				} else if isTransient(err) {
					return err
				}
			}
			return nil
		})
	})

	return passed, failure("token "+a.Serial, err)
}

// testECDH checks that the token returns the right ECDH secret for a new key.
func (w *worker) testECDH(s pkcs11.SessionHandle) error {
	const curve = "P-256"
	public, private, err := w.generateIn(s, hsm.KeySpec{Type: pubkey.EC, Curve: curve, Usage: hsm.UseDerive}, false)
	if err != nil {
		return err
	}
	defer w.destroyPublicKey(s, public)
	defer w.lib.DestroyObject(s, private)

	numbers, err := w.readPublicKey(s, public)
	if err != nil {
		return err
	}

	key, err := pubkey.Parse(publicOf(numbers))
	if err != nil {
		return err
	}

	secret, err := w.agreeIn(s, private, ecdhPartner(curve).Point())
	if err == nil && !bytes.Equal(pubkey.Trim(secret), ecdhPartner(curve).Secret(key)) {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "it does not release the secret of ECDH"}
	}
	return err
}
