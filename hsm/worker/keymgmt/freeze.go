// This file makes existing key pairs read-only (CKA_MODIFIABLE=false). PKCS#11 lets only C_CopyObject change that attribute, so
// each half of a pair is replaced by a copy.

package worker

import (
	"bytes"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/hsm"
)

// freeze implements hsm.Token.Freeze.
func (w *worker) freeze(a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.changeKeys(a, func(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		there, err := w.confirmKey(s, view, h, k)
		done.Gone = !there
		if there && err == nil {
			err = w.freezePair(s, view, h, k)
		}
		done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		return done
	})
}

func (w *worker) freezePair(s pkcs11.SessionHandle, view objectMap, key pkcs11.ObjectHandle, k hsm.Key) error {
	if err := w.mayDestroy(); err != nil {
		return err
	}

	if w.profile.Terse { // a YubiHSM shows all keys as not modifiable, so the rule is only recorded (attribute_files.go)
		return w.saveAttributes(s, k, func(p *savedAttributes) {
			p.HasRules, p.Rules, p.PublicRules = true, k.Rules|hsm.NotModifiable, k.PublicStored.Rules|hsm.NotModifiable
		})
	}

	if err := w.freezeObject(s, view, key, k); err != nil {
		return err
	}

	for _, h := range view.companions(k) {
		if view[h].class == pkcs11.CKO_PUBLIC_KEY {
			if err := w.freezeObject(s, view, h, k); err != nil {
				return err
			}
		}
	}
	return nil
}

// freezeObject replaces one half of a pair by a read-only copy. It destroys the original only after the copy has proved to be the
// same key.
func (w *worker) freezeObject(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) error {
	original := view[h]
	if rulesOf(original)&hsm.NotModifiable != 0 {
		return nil
	}

	replaces := func(other pkcs11.ObjectHandle) bool {
		o := view[other]
		if o.class != original.class || rulesOf(o)&hsm.NotModifiable == 0 || !bytes.Equal(o.values[pkcs11.CKA_ID], k.ID) || label(o) != label(original) {
			return false
		}
		if o.class == pkcs11.CKO_PUBLIC_KEY {
			return bytes.Equal(o.public, k.Public)
		}
		_, err := w.confirmKey(s, view, other, k)
		return err == nil
	}

	for other := range view { // an earlier worker may have ended after it made the copy
		if replaces(other) {
			return w.removeObject(s, view, h)
		}
	}

	copied, err := w.lib.withoutChecks().CopyObject(s, h, rules(hsm.NotModifiable))
	if err != nil {
		return err
	}

	view[copied] = w.read(s, copied)
	if !replaces(copied) {
		w.removeObject(s, view, copied)
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module's copy is not the same key with CKA_MODIFIABLE=false"}
	}
	return w.removeObject(s, view, h) // if this fails, the next attempt finds the copy
}
