// This file has the adapters for devices that wrap keys only in their maker's format, under a key of the owner: see yubihsm.go and
// p11/schsm.go. transfer/owner_key.go copies keys with them.

package tokens

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// A Family wraps and unwraps key pairs in the format of one maker. A value serves one session, and its methods are called with
// Worker.Lock held for writing. It never creates, changes or reads a wrapping key.
type Family interface {
	// WrappingKeys lists the wrapping keys on the token. Their names lack the prefix for the family, which transfer.foundKeys adds.
	WrappingKeys() ([]hsm.FoundKey, error)
	// Wrap wraps a key, in a format that only this family reads.
	Wrap(under hsm.FoundKey, k hsm.Key) ([]byte, error)
	// TestKey generates a P-256 signing key, wraps it and removes it. public is its SubjectPublicKeyInfo.
	TestKey(under hsm.FoundKey) (blob, public []byte, err error)
	// Unwrap unwraps k.Blob into an unused key number of the device, and calls prove, which makes the key sign. If keep is set and
	// prove succeeds, the key stays, with its ID, label and public key. Anything else is removed, or is in the journal. If the
	// token already has the key and cannot hold a test copy, prove gets the existing key, and original is true.
	Unwrap(under hsm.FoundKey, k hsm.Incoming, keep bool, prove func(p11.Signer) error) (original bool, err error)
	// Sweep removes what an interrupted call has left at the key number e.Place, if the journal entry proves that it is ours.
	Sweep(e *p11.JournalEntry) error
}

// Family returns the adapter for the module's devices, or nil.
func (w *Worker) Family(s pkcs11.SessionHandle) (Family, error) {
	switch w.Profile.Family {
	case hsm.FamilyYubiHSM:
		return yubiHSM{w.AlreadyLocked(), s}, nil
	case hsm.FamilySmartCardHSM:
		c, err := w.Lib.CardOf(s)
		if c == nil {
			return nil, err
		}
		return c, nil
	}
	return nil, nil
}
