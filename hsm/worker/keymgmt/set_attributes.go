// This file changes the subject and the dates of existing keys, and takes usages from them.

package keymgmt

import (
	"bytes"
	"maps"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// describingAttributes are the attributes in hsm.AttributeChange.Values.
var describingAttributes = map[string]uint{"CKA_SUBJECT": pkcs11.CKA_SUBJECT, "CKA_START_DATE": pkcs11.CKA_START_DATE, "CKA_END_DATE": pkcs11.CKA_END_DATE}

// SetAttributes implements hsm.Token.SetAttributes.
func SetAttributes(w *tokens.Worker, a hsm.SetAttributesArgs) (hsm.KeysReply, error) {
	changes := map[hsm.Ref]hsm.AttributeChange{}
	keys := hsm.KeysArgs{Serial: a.Serial}
	for _, change := range a.Keys {
		changes[change.Key.Ref] = change
		keys.Keys = append(keys.Keys, change.Key)
	}

	return w.ChangeKeys(keys, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		done.Err, _ = p11.Failure("key "+k.Name(), setAttributesOf(w, s, view, h, changes[k.Ref])).(*hsm.Error)
		return done
	})
}

func setAttributesOf(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, change hsm.AttributeChange) error {
	there, err := ConfirmKey(w, s, view, h, change.Key)
	if err != nil {
		return err
	}
	if !there {
		return &hsm.Error{Code: hsm.NoKey}
	}

	if err := revokeUsages(w, s, view, h, change); err != nil {
		return err
	}
	if err := describeObject(w, s, view[h], h, change.Values); err != nil {
		return err
	}

	for _, beside := range view.Companions(change.Key) {
		if view[beside].Class != pkcs11.CKO_PUBLIC_KEY {
			continue
		}
		if err := describeObject(w, s, view[beside], beside, change.Public); err != nil {
			return err
		}
	}
	return nil
}

// describeObject sets one attribute at a time, because a module may store only some of them.
func describeObject(w *tokens.Worker, s pkcs11.SessionHandle, o p11.Object, h pkcs11.ObjectHandle, values map[string][]byte) error {
	for name, typ := range describingAttributes {
		value, wanted := values[name]
		if !wanted || bytes.Equal(value, o.Values[typ]) {
			continue
		}

		err := w.Lib.SetAttributeValue(s, h, p11.Attributes{p11.Attr(typ, value)})
		if err != nil && !p11.IsPermanent(err) && !p11.RefusesTemplate(err) {
			return err
		}
	}
	return nil
}

// revokeUsages clears usage flags, and reads them back, because some modules ignore the change.
func revokeUsages(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, change hsm.AttributeChange) error {
	restricted := view[h]
	restricted.Values = maps.Clone(restricted.Values)
	var cleared p11.Attributes
	for _, a := range p11.UsageAttributes {
		if change.Revoke&a.Use != 0 && restricted.Bool(a.Attribute) {
			cleared = append(cleared, p11.Attr(a.Attribute, false))
			restricted.Values[a.Attribute] = []byte{0}
		}
	}
	if len(cleared) == 0 {
		return nil
	}

	// This is tried before the change, because a module need not let a flag be set again.
	restricted.Pairing = restricted.OwnPairing()
	afterwards := maps.Clone(view)
	afterwards[h] = restricted
	if _, err := ConfirmKey(w, s, afterwards, h, change.Key); err != nil {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "without these usages, it could no longer prove which key it is; nothing was changed"}
	}

	err := w.Lib.SetAttributeValue(s, h, cleared)
	if p11.IsPermanent(err) || p11.RefusesTemplate(err) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not let its usages be changed: " + err.Error()}
	}
	if err != nil {
		return err
	}

	if now := w.Read(s, h); now.Incomplete || tokens.UsagesOf(now)&change.Revoke != 0 {
		return &hsm.Error{Code: hsm.Device, Detail: "the module has accepted the change of its usages, but does not show it"}
	}
	return nil
}
