// This file decides whether a valid handle proves that its object still exists. Some modules, such as the YubiHSM's, answer
// C_GetAttributeValue from a cache after another program has deleted the object. Others have the object, but leave it out of
// searches (listing_crosscheck.go). Both look the same until the key is used, so the worker asks it to sign.

package tokens

import (
	"crypto/rand"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// handleTrust is what the worker has learned about the handles of a token.
type handleTrust struct {
	cached bool      // the module has shown the attributes of a key that it then refused as unknown
	tried  handleSet // the keys that were asked to sign; each is asked once
}

// answersFromCache reports whether the module shows the attributes of objects that are gone. unfound are handles that can be read,
// although no search finds them. The caller holds OpenToken.CacheLock.
func (w *Worker) answersFromCache(s pkcs11.SessionHandle, c *Listing, unfound []pkcs11.ObjectHandle) bool {
	if w.Profile.Terse || c.trust.cached {
		return true
	}

	for _, h := range unfound {
		o := c.Objects[h]
		signs := o.Class == pkcs11.CKO_PRIVATE_KEY && o.Bool(pkcs11.CKA_SIGN) && !o.Bool(pkcs11.CKA_ALWAYS_AUTHENTICATE)
		if !signs || len(o.Public) == 0 || c.trust.tried[h] {
			continue
		}
		if c.trust.tried == nil {
			c.trust.tried = handleSet{}
		}
		c.trust.tried[h] = true

		if w.refusesHandle(s, h, w.describeKey(h, o, nil, nil)) {
			c.trust.cached = true
			return true
		}
	}

	return false
}

// refusesHandle reports whether the module refuses to sign because it has no such key. Any other failure proves nothing.
func (w *Worker) refusesHandle(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key) bool {
	mechanism, data, err := hsm.ProofInput(k, []byte(rand.Text()))
	if err != nil {
		return false
	}

	err = w.WithReadLock(func() error {
		_, err := w.signIn(s, h, mechanism, data)
		return err
	})
	return p11.Returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID, pkcs11.CKR_KEY_HANDLE_INVALID)
}
