// This file brings keys that are already on a token into a key domain (domain.go), by giving them CKA_SENSITIVE and
// CKA_WRAP_WITH_TRUSTED. If the module does not let those be changed, the key is replaced by a copy that has them.

package worker

import (
	"bytes"
	"crypto/rand"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// protectKeys gives the keys of other programs the protection of a domain.
func (w *worker) protectKeys(a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.changeKeys(a, func(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		there, err := w.confirmKey(s, view, h, k)
		done.Gone = !there
		if there && err == nil && !w.setProtection(s, h, view[h]) {
			err = w.alreadyLocked().replaceProtected(&transfer{session: s, domain: a.Domain}, view, h, k)
		}
		done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		return done
	})
}

// setProtection sets the protective attributes that a key lacks, and reports whether it has them afterwards. The caller holds
// worker.lock for writing.
func (w *worker) setProtection(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) bool {
	for _, a := range protection() {
		if !o.bool(a.Type) && w.lib.SetAttributeValue(s, h, attributes{a}) != nil {
			return false
		}
	}
	return w.read(s, h).protected()
}

// replaceProtected wraps a key under the domain key, imports it again, and then destroys the original. SoftHSM sets
// CKA_WRAP_WITH_TRUSTED only on new objects.
func (w *worker) replaceProtected(tr *transfer, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) error {
	if k.Templates || k.AlwaysAuth || k.Rules&hsm.NotDestroyable != 0 || w.mayDestroy() != nil {
		return &hsm.Error{Code: hsm.Unprotected, Detail: "the module does not change CKA_WRAP_WITH_TRUSTED, and the key cannot be replaced by a copy"}
	}

	for _, o := range view { // an earlier worker may have ended after it made the copy
		if o.protected() && bytes.Equal(o.public, k.Public) && bytes.Equal(o.values[pkcs11.CKA_ID], k.ID) && label(o) == k.Label {
			return w.removeObject(tr.session, view, h)
		}
	}

	domain, err := w.domainKeyOf(tr)
	if err != nil {
		return err
	}

	again := hsm.Incoming{Key: k, Domain: tr.domain}
	again.PublicObject = false // the existing public key object stays
	if again.Blob, err = w.direct.wrapKey(tr.session, w.kwp(tr.session), domain, h, hsm.MaxWrapped); err != nil {
		return err
	}
	if _, _, err := w.importOne(tr, again, []byte(rand.Text())); err != nil {
		return err
	}
	return w.removeObject(tr.session, view, h)
}
