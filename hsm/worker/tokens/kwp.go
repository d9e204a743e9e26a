// This file finds a token's mechanism for AES key wrap with padding (KWP, RFC 5649). Vendors use the same mechanism numbers for
// different algorithms, so the candidates are tested with a known key.

package worker

import (
	"bytes"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// The test vector: kwpBlob is kwpSecret, wrapped under kwpKey by RFC 5649.
var (
	kwpKey    = []byte("keyferry self-test key, 32 bytes")
	kwpSecret = []byte("keyferry self-test secret, 32 B.")
	kwpBlob   = []byte{
		0x0f, 0xe6, 0x30, 0x5a, 0x51, 0xd0, 0x99, 0x6c, 0x60, 0x23, 0x1c, 0x31, 0x56, 0x71, 0x0a, 0x99, 0x5e, 0x62, 0x09, 0x7b,
		0x6d, 0x32, 0xf4, 0x1b, 0xba, 0x64, 0x39, 0xea, 0xac, 0x8f, 0x74, 0xaf, 0x5f, 0xf9, 0x3a, 0x61, 0x8a, 0x70, 0x8e, 0x87,
	}
)

// kwpCache maps a slot ID to the mechanism for RFC 5649 of its token.
type kwpCache struct{ sync.Map }

// kwp returns the token's mechanism for RFC 5649: the first listed number that passes the test vector. The caller holds
// worker.lock for writing, or has called kwp for the session's token before.
func (w *worker) kwp(s pkcs11.SessionHandle) uint {
	slot := w.lib.slotOf(s)
	if known, ok := w.kwpBySlot.Load(slot); ok {
		return known.(uint)
	}

	list, err := w.lib.GetMechanismList(slot)
	if err != nil {
		return w.profile.KWP
	}

	listed := slices.DeleteFunc(slices.Clone(hsm.Wrappings), func(n uint) bool {
		return !slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == n })
	})
	if len(listed) == 0 {
		listed = []uint{w.profile.KWP}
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
func (w *worker) findKWP(s pkcs11.SessionHandle, listed []uint) (number uint, certain bool) {
	certain = true
	for _, n := range listed {
		err := w.testKWP(s, n)
		if err == nil {
			return n, true
		}
		certain = certain && (isPermanent(err) || hsm.CodeOf(err) == hsm.Unsupported)
	}
	return listed[0], certain
}

// testKWP compares the output of a mechanism with the test vector. The caller holds worker.lock for writing.
func (w *worker) testKWP(s pkcs11.SessionHandle, number uint) error {
	return w.testWrapping(s, number, kwpBlob)
}

// testWrapping checks that a mechanism gives want when it wraps kwpSecret under kwpKey.
func (w *worker) testWrapping(s pkcs11.SessionHandle, number uint, want []byte) error {
	kek, err := w.knownKey(s, kwpKey, hsm.UseWrap, false)
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, kek)

	secret, err := w.knownKey(s, kwpSecret, 0, true)
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, secret)

	blob, err := w.direct.wrapKey(s, number, kek, secret, 64)
	if err == nil && !bytes.Equal(blob, want) {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "its wrapping is not RFC 5649"}
	}
	return err
}

// knownKey creates an AES session key with a given value. If the HSM takes no key in plaintext, the value is wrapped by RSA-OAEP
// and unwrapped there.
func (w *worker) knownKey(s pkcs11.SessionHandle, value []byte, u hsm.Usage, extractable bool) (pkcs11.ObjectHandle, error) {
	a := sessionSecret(pkcs11.CKK_AES, u, attr(pkcs11.CKA_EXTRACTABLE, extractable))
	h, refused := w.lib.CreateObject(s, with(a, attr(pkcs11.CKA_VALUE, value)))
	if refused == nil || w.profile.Complete || isTransient(refused) || !w.listsMechanism(s, pkcs11.CKM_RSA_PKCS_OAEP) {
		return h, refused
	}
	if h, err := w.unwrapKnown(s, value, a); err == nil {
		return h, nil
	}
	return 0, refused
}
