// This file has the operations with which applications protect data keys (envelope encryption): ECDH with a key on the token,
// wrapping an AES key, and unwrapping one into a session for a single use. It also tests which of these a token does correctly.

package keyuse

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// withNamed runs f with a key that has the expected ID and label, and none of the forbidden usages. It checks that before and
// after, because the result cannot be verified, and another program may replace or change the key. The caller holds Worker.Lock
// for writing.
func withNamed(w *tokens.Worker, s pkcs11.SessionHandle, key hsm.NamedRef, forbidden hsm.Usage, f func(pkcs11.ObjectHandle) ([]byte, error)) ([]byte, error) {
	h, err := w.HandleOf(key.Ref)
	if err == nil {
		err = checkNamed(w, s, h, key, forbidden)
	}
	if err != nil {
		return nil, err
	}
	result, err := f(h)
	if err = cmp.Or(checkNamed(w, s, h, key, forbidden), err); err != nil {
		clear(result)
		return nil, err
	}
	return result, nil
}

// withDataKey runs f in a new session, with the key that a request names. It excludes other calls, so that no listing sees the
// objects that f creates.
func withDataKey(w *tokens.Worker, a hsm.DataKeyArgs, forbidden hsm.Usage,
	f func(pkcs11.SessionHandle, pkcs11.ObjectHandle) ([]byte, error)) (r hsm.BytesReply, err error) {
	err = w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		return w.WithWriteLock(func() (err error) {
			r.Bytes, err = withNamed(w, s, a.Key, forbidden, func(h pkcs11.ObjectHandle) ([]byte, error) { return f(s, h) })
			return err
		})
	})
	return r, p11.Failure("token "+a.Serial, err)
}

// Derive implements hsm.Token.Derive.
func Derive(w *tokens.Worker, a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	return withDataKey(w, a, 0, func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
		secret, err := w.AgreeIn(s, key, a.Input)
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
	if p11.Returned(err, p11.LacksParameters...) || p11.RefusesTemplate(err) ||
		p11.Returned(err, pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, pkcs11.CKR_KEY_NOT_WRAPPABLE, pkcs11.CKR_KEY_UNEXTRACTABLE) {
		return p11.Explain(err, hsm.Unsupported, "", "")
	}
	return err
}

func wrappingNumber(w *tokens.Worker, s pkcs11.SessionHandle, m hsm.Mechanism) uint {
	if m == hsm.AESKW {
		return pkcs11.CKM_AES_KEY_WRAP
	}
	return w.KWP(s)
}

func WrapDataKey(w *tokens.Worker, a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	return withDataKey(w, a, hsm.OpensWrapped, func(s pkcs11.SessionHandle, kek pkcs11.ObjectHandle) ([]byte, error) {
		return withNamed(w, s, a.Target, hsm.ProtectsKeys, func(key pkcs11.ObjectHandle) ([]byte, error) {
			blob, err := w.Direct.WrapKey(s, wrappingNumber(w, s, a.Mechanism), kek, key, 64)
			return blob, refusedUse(err)
		})
	})
}

// UseDataKey unwraps an AES key into the session, runs the operation of the request with it if there is one, and destroys it.
func UseDataKey(w *tokens.Worker, a hsm.DataKeyArgs) (hsm.BytesReply, error) {
	defer clear(a.Op.Data)
	return withDataKey(w, a, hsm.OpensWrapped, func(s pkcs11.SessionHandle, kek pkcs11.ObjectHandle) ([]byte, error) {
		key, err := w.Lib.UnwrapKey(s, p11.Mechanism(wrappingNumber(w, s, a.Mechanism), nil), kek, a.Input,
			p11.SessionSecret(pkcs11.CKK_AES, hsm.UseEncrypt|hsm.UseDecrypt, p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
		if err = refusedUse(err); hsm.CodeOf(err) == hsm.Unsupported || p11.Returned(err, notByCiphertext...) {
			return nil, err
		} else if err != nil {
			return nil, p11.Explain(err, hsm.BadWrapped, "", "")
		}
		defer w.Lib.DestroyObject(s, key)

		if a.Op.Mechanism == "" {
			return nil, nil
		}

		result, bad, err := applySecret(w, s, key, a.Op)
		if bad {
			err = &hsm.Error{Code: hsm.BadCiphertext}
		}
		return result, err
	})
}

// kwBlob is the test vector for RFC 3394: tokens.KWPSecret, wrapped under tokens.KWPKey.
var kwBlob = []byte{
	0x0f, 0x4b, 0x75, 0x29, 0xe0, 0x80, 0x67, 0xfd, 0x92, 0xd5, 0x9e, 0xf1, 0x49, 0xce, 0xc3, 0x0d, 0x22, 0x25, 0x9c, 0x9a,
	0xfa, 0x18, 0xf0, 0x62, 0xa3, 0xfb, 0x97, 0x93, 0x20, 0x31, 0x01, 0x9d, 0x1d, 0xb0, 0xde, 0x04, 0x4f, 0x64, 0xf6, 0x8a,
}

// TestDataKeys implements hsm.Token.DataKeyMechanisms. A list of mechanisms shows neither whether an HSM releases a shared secret,
// nor whether other HSMs can unwrap what it wraps.
func TestDataKeys(w *tokens.Worker, a hsm.TokenArgs) (passed []hsm.Mechanism, err error) {
	if w.Profile.NoOwnKeys {
		return nil, nil
	}

	err = w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		return w.WithWriteLock(func() error {
			results := map[hsm.Mechanism]error{}
			results[hsm.ECDH] = testECDH(w, s)
			results[hsm.AESKW] = w.TestWrapping(s, pkcs11.CKM_AES_KEY_WRAP, kwBlob)
			results[hsm.AESKWP] = w.TestKWP(s, w.KWP(s))

			for m, err := range results {
				if err == nil {
					passed = append(passed, m)
				} else if p11.IsTransient(err) {
					return err
				}
			}
			return nil
		})
	})

	return passed, p11.Failure("token "+a.Serial, err)
}

// testECDH checks that the token returns the right ECDH secret for a new key.
func testECDH(w *tokens.Worker, s pkcs11.SessionHandle) error {
	if w.DeriveIsFatal {
		return hsm.Unsupported
	}

	const curve = "P-256"
	public, private, err := w.GenerateIn(s, hsm.KeySpec{Type: pubkey.EC, Curve: curve, Usage: hsm.UseDerive}, false)
	if err != nil {
		return err
	}
	defer keymgmt.DestroyPublicKey(w, s, public)
	defer w.Lib.DestroyObject(s, private)

	numbers, err := w.ReadPublicKey(s, public)
	if err != nil {
		return err
	}

	key, err := pubkey.Parse(p11.PublicOf(numbers))
	if err != nil {
		return err
	}

	secret, err := w.AgreeIn(s, private, tokens.ECDHPartner(curve).Point())
	if err == nil && !bytes.Equal(pubkey.Trim(secret), tokens.ECDHPartner(curve).Secret(key)) {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "it does not release the secret of ECDH"}
	}
	return err
}

// Agree gives the raw ECDH secret, the x-coordinate, to the daemon (CKM_ECDH1_DERIVE with CKD_NULL).
func Agree(w *tokens.Worker, a hsm.AgreeArgs) (hsm.BytesReply, error) {
	var secret []byte
	err := w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		h, err := w.HandleOf(a.Ref)
		if err != nil {
			return err
		}
		if len(a.Point) < 65 || len(a.Point) > 133 || a.Point[0] != 4 {
			return &hsm.Error{Code: hsm.BadInput, Detail: "not an uncompressed point"}
		}
		return w.WithWriteLock(func() (err error) {
			secret, err = w.AgreeIn(s, h, a.Point)
			if err == nil && len(secret) != (len(a.Point)-1)/2 {
				err = &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("ECDH gave %d bytes", len(secret))}
			}
			return err
		})
	})
	return hsm.BytesReply{Bytes: secret}, p11.Failure("token "+a.Serial, err)
}
