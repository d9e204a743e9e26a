// This file brings keys that are already on a token into a key domain (domain.go), by giving them CKA_SENSITIVE and
// CKA_WRAP_WITH_TRUSTED. If the module does not let those be changed, the key is replaced by a copy that has them.

package transfer

import (
	"bytes"
	"crypto/rand"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// ProtectKeys gives the keys of other programs the protection of a domain.
func ProtectKeys(w *tokens.Worker, a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.ChangeKeys(a, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		there, err := keymgmt.ConfirmKey(w, s, view, h, k)
		done.Gone = !there
		if there && err == nil && !setProtection(w, s, h, view[h]) {
			err = replaceProtected(w.AlreadyLocked(), &Transfer{Session: s, domain: a.Domain}, view, h, k)
		}
		done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
		return done
	})
}

// setProtection sets the protective attributes that a key lacks, and reports whether it has them afterwards. The caller holds
// Worker.Lock for writing.
func setProtection(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) bool {
	for _, a := range protection() {
		if !o.Bool(a.Type) && w.Lib.SetAttributeValue(s, h, p11.Attributes{a}) != nil {
			return false
		}
	}
	return w.Read(s, h).Protected()
}

// replaceProtected wraps a key under the domain key, imports it again, and then destroys the original. SoftHSM sets
// CKA_WRAP_WITH_TRUSTED only on new objects.
func replaceProtected(w *tokens.Worker, tr *Transfer, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) error {
	if k.Templates || k.AlwaysAuth || k.Rules&hsm.NotDestroyable != 0 || keymgmt.MayDestroy(w) != nil {
		return &hsm.Error{Code: hsm.Unprotected, Detail: "the module does not change CKA_WRAP_WITH_TRUSTED, and the key cannot be replaced by a copy"}
	}

	for _, o := range view { // an earlier worker may have ended after it made the copy
		if o.Protected() && bytes.Equal(o.Public, k.Public) && bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID) && p11.LabelOf(o) == k.Label {
			return keymgmt.RemoveObject(w, tr.Session, view, h)
		}
	}

	domain, err := domainKeyOf(w, tr)
	if err != nil {
		return err
	}

	again := hsm.Incoming{Key: k, Domain: tr.domain}
	again.PublicObject = false // the existing public key object stays
	if again.Blob, err = w.Direct.WrapKey(tr.Session, w.KWP(tr.Session), domain, h, hsm.MaxWrapped); err != nil {
		return err
	}
	if _, _, err := importOne(w, tr, again, []byte(rand.Text())); err != nil {
		return err
	}
	return keymgmt.RemoveObject(w, tr.Session, view, h)
}
