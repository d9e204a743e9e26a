package worker

import (
	"bytes"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A test vector for RFC 5649. Modules use one mechanism number for different algorithms, so their output is compared.
var (
	kwpKey    = []byte("keyferry self-test key, 32 bytes")
	kwpSecret = []byte("keyferry self-test secret, 32 B.")
	kwpBlob   = []byte{
		0x0f, 0xe6, 0x30, 0x5a, 0x51, 0xd0, 0x99, 0x6c, 0x60, 0x23, 0x1c, 0x31, 0x56, 0x71, 0x0a, 0x99, 0x5e, 0x62, 0x09, 0x7b,
		0x6d, 0x32, 0xf4, 0x1b, 0xba, 0x64, 0x39, 0xea, 0xac, 0x8f, 0x74, 0xaf, 0x5f, 0xf9, 0x3a, 0x61, 0x8a, 0x70, 0x8e, 0x87,
	}
)

// kwpCache caches each token's mechanism for RFC 5649, by slot.
type kwpCache struct{ sync.Map }

// kwp returns the token's mechanism for RFC 5649: the first listed number that passes the test vector. The caller holds the lock
// for writing, or has called kwp for the session's token before.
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
	number, certain := listed[0], true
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

// testKWP compares the output of a mechanism with the test vector. The caller holds the lock for writing.
func (w *worker) testKWP(s pkcs11.SessionHandle, number uint) error {
	return w.testWrapping(s, number, kwpBlob)
}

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

// knownKey creates an AES session key with a public value. An HSM that takes no secret in plaintext gets it by RSA-OAEP.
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
