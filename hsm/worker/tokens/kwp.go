// This file finds a token's mechanism for AES key wrap with padding (KWP, RFC 5649). Vendors use the same mechanism numbers for
// different algorithms, so the candidates are tested with a known key.

package tokens

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// The test vector: KWPBlob is KWPSecret, wrapped under KWPKey by RFC 5649.
var (
	KWPKey    = []byte("keyferry self-test key, 32 bytes")
	KWPSecret = []byte("keyferry self-test secret, 32 B.")
	KWPBlob   = []byte{
		0x0f, 0xe6, 0x30, 0x5a, 0x51, 0xd0, 0x99, 0x6c, 0x60, 0x23, 0x1c, 0x31, 0x56, 0x71, 0x0a, 0x99, 0x5e, 0x62, 0x09, 0x7b,
		0x6d, 0x32, 0xf4, 0x1b, 0xba, 0x64, 0x39, 0xea, 0xac, 0x8f, 0x74, 0xaf, 0x5f, 0xf9, 0x3a, 0x61, 0x8a, 0x70, 0x8e, 0x87,
	}
)

// kwpCache maps a slot ID to the mechanism for RFC 5649 of its token.
type kwpCache struct{ sync.Map }

// KWP returns the token's mechanism for RFC 5649: the first listed number that passes the test vector. The caller holds
// Worker.Lock for writing, or has called KWP for the session's token before.
func (w *Worker) KWP(s pkcs11.SessionHandle) uint {
	slot := w.Lib.SlotOf(s)
	if known, ok := w.kwpBySlot.Load(slot); ok {
		return known.(uint)
	}

	list, err := w.Lib.GetMechanismList(slot)
	if err != nil {
		return w.Profile.KWP
	}

	listed := slices.DeleteFunc(slices.Clone(hsm.Wrappings), func(n uint) bool {
		return !slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == n })
	})
	if len(listed) == 0 {
		listed = []uint{w.Profile.KWP}
	}

	number := listed[0]
	certain := true
	if len(listed) > 1 {
		number, certain = w.findKWP(s, listed)
	}
	if certain {
		w.kwpBySlot.Store(slot, number)
	}
	return number
}

// findKWP returns the first mechanism that wraps by RFC 5649, or the first of all if none passes. certain is false if the
// token may give another result next time.
func (w *Worker) findKWP(s pkcs11.SessionHandle, listed []uint) (number uint, certain bool) {
	certain = true
	for _, n := range listed {
		err := w.TestKWP(s, n)
		if err == nil {
			return n, true
		}
		certain = certain && (p11.IsPermanent(err) || hsm.CodeOf(err) == hsm.Unsupported)
	}
	return listed[0], certain
}

// TestKWP compares the output of a mechanism with the test vector. The caller holds Worker.Lock for writing.
func (w *Worker) TestKWP(s pkcs11.SessionHandle, number uint) error {
	return w.TestWrapping(s, number, KWPBlob)
}

// TestWrapping checks that a mechanism gives want when it wraps KWPSecret under KWPKey.
func (w *Worker) TestWrapping(s pkcs11.SessionHandle, number uint, want []byte) error {
	kek, err := w.KnownKey(s, KWPKey, hsm.UseWrap, false)
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, kek)

	secret, err := w.KnownKey(s, KWPSecret, 0, true)
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, secret)

	blob, err := w.Direct.WrapKey(s, number, kek, secret, 64)
	if err == nil && !bytes.Equal(blob, want) {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "its wrapping is not RFC 5649"}
	}
	return err
}

// KnownKey creates an AES session key with a given value. If the HSM takes no key in plaintext, the value is wrapped by RSA-OAEP
// and unwrapped there.
func (w *Worker) KnownKey(s pkcs11.SessionHandle, value []byte, u hsm.Usage, extractable bool) (pkcs11.ObjectHandle, error) {
	a := p11.SessionSecret(pkcs11.CKK_AES, u, p11.Attr(pkcs11.CKA_EXTRACTABLE, extractable))
	h, refused := w.Lib.CreateObject(s, p11.With(a, p11.Attr(pkcs11.CKA_VALUE, value)))
	if refused == nil || w.Profile.Complete || p11.IsTransient(refused) || !w.ListsMechanism(s, pkcs11.CKM_RSA_PKCS_OAEP) {
		return h, refused
	}
	if h, err := w.unwrapKnown(s, value, a); err == nil {
		return h, nil
	}
	return 0, refused
}

// unwrapKnown creates a secret key with a given value, on a token that takes none in plaintext. It encrypts the value for a
// temporary RSA key, and unwraps it with that. The caller holds Worker.Lock for writing.
func (w *Worker) unwrapKnown(s pkcs11.SessionHandle, value []byte, a p11.Attributes) (pkcs11.ObjectHandle, error) {
	public, private, err := w.GenerateIn(s, hsm.KeySpec{Type: "RSA", Bits: 2048, Usage: hsm.UseUnwrap}, false)
	if err != nil {
		return 0, err
	}
	defer w.Lib.DestroyObject(s, public)
	defer w.Lib.DestroyObject(s, private)

	o, err := w.ReadPublicKey(s, public)
	if err != nil {
		return 0, err
	}

	blob, err := SoftwareOAEP(p11.PublicOf(o), value)
	if err != nil {
		return 0, err
	}
	return w.Lib.UnwrapKey(s, p11.OAEP(), private, blob, a)
}

func SoftwareOAEP(spki, plain []byte) ([]byte, error) {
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
