// This file makes existing key pairs read-only (CKA_MODIFIABLE=false). PKCS#11 lets only C_CopyObject change that attribute, so
// each half of a pair is replaced by a copy.

package keymgmt

import (
	"bytes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Freeze implements hsm.Token.Freeze.
func Freeze(w *tokens.Worker, a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.ChangeKeys(a, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		there, err := ConfirmKey(w, s, view, h, k)
		done.Gone = !there
		if there && err == nil {
			err = freezePair(w, s, view, h, k)
		}
		done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
		return done
	})
}

func freezePair(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, key pkcs11.ObjectHandle, k hsm.Key) error {
	if err := MayDestroy(w); err != nil {
		return err
	}

	if w.Profile.Terse { // a YubiHSM shows all keys as not modifiable, so the rule is only recorded (tokens/attribute_files.go)
		return w.SaveAttributes(s, k, func(p *tokens.SavedAttributes) {
			p.HasRules, p.Rules, p.PublicRules = true, k.Rules|hsm.NotModifiable, k.PublicStored.Rules|hsm.NotModifiable
		})
	}

	if err := freezeObject(w, s, view, key, k); err != nil {
		return err
	}

	for _, h := range view.Companions(k) {
		if view[h].Class == pkcs11.CKO_PUBLIC_KEY {
			if err := freezeObject(w, s, view, h, k); err != nil {
				return err
			}
		}
	}
	return nil
}

// freezeObject replaces one half of a pair by a read-only copy. It destroys the original only after the copy has proved to be the
// same key.
func freezeObject(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) error {
	original := view[h]
	if tokens.RulesOf(original)&hsm.NotModifiable != 0 {
		return nil
	}

	replaces := func(other pkcs11.ObjectHandle) bool {
		o := view[other]
		if o.Class != original.Class || tokens.RulesOf(o)&hsm.NotModifiable == 0 || !bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID) ||
			p11.LabelOf(o) != p11.LabelOf(original) {
			return false
		}
		if o.Class == pkcs11.CKO_PUBLIC_KEY {
			return bytes.Equal(o.Public, k.Public)
		}
		_, err := ConfirmKey(w, s, view, other, k)
		return err == nil
	}

	for other := range view { // an earlier worker may have ended after it made the copy
		if replaces(other) {
			return RemoveObject(w, s, view, h)
		}
	}

	copied, err := w.Lib.WithoutChecks().CopyObject(s, h, p11.AttributesOfRules(hsm.NotModifiable))
	if err != nil {
		return err
	}

	view[copied] = w.Read(s, copied)
	if !replaces(copied) {
		RemoveObject(w, s, view, copied)
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module's copy is not the same key with CKA_MODIFIABLE=false"}
	}
	return RemoveObject(w, s, view, h) // if this fails, the next attempt finds the copy
}
