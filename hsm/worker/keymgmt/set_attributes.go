// This file changes the subject and the dates of existing keys, and takes usages from them.

package worker

import (
	"bytes"
	"maps"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/hsm"
)

// describingAttributes are the attributes in hsm.AttributeChange.Values.
var describingAttributes = map[string]uint{"CKA_SUBJECT": pkcs11.CKA_SUBJECT, "CKA_START_DATE": pkcs11.CKA_START_DATE, "CKA_END_DATE": pkcs11.CKA_END_DATE}

// setAttributes implements hsm.Token.SetAttributes.
func (w *worker) setAttributes(a hsm.SetAttributesArgs) (hsm.KeysReply, error) {
	changes := map[hsm.Ref]hsm.AttributeChange{}
	keys := hsm.KeysArgs{Serial: a.Serial}
	for _, change := range a.Keys {
		changes[change.Key.Ref] = change
		keys.Keys = append(keys.Keys, change.Key)
	}

	return w.changeKeys(keys, func(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) (done hsm.Changed) {
		done.Err, _ = failure("key "+k.Name(), w.setAttributesOf(s, view, h, changes[k.Ref])).(*hsm.Error)
		return done
	})
}

func (w *worker) setAttributesOf(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, change hsm.AttributeChange) error {
	there, err := w.confirmKey(s, view, h, change.Key)
	if err != nil {
		return err
	}
	if !there {
		return &hsm.Error{Code: hsm.NoKey}
	}

	if err := w.revokeUsages(s, view, h, change); err != nil {
		return err
	}
	if err := w.describeObject(s, view[h], h, change.Values); err != nil {
		return err
	}

	for _, beside := range view.companions(change.Key) {
		if view[beside].class != pkcs11.CKO_PUBLIC_KEY {
			continue
		}
		if err := w.describeObject(s, view[beside], beside, change.Public); err != nil {
			return err
		}
	}
	return nil
}

// describeObject sets one attribute at a time, because a module may store only some of them.
func (w *worker) describeObject(s pkcs11.SessionHandle, o object, h pkcs11.ObjectHandle, values map[string][]byte) error {
	for name, typ := range describingAttributes {
		value, wanted := values[name]
		if !wanted || bytes.Equal(value, o.values[typ]) {
			continue
		}

		err := w.lib.SetAttributeValue(s, h, attributes{attr(typ, value)})
		if err != nil && !isPermanent(err) && !refusesTemplate(err) {
			return err
		}
	}
	return nil
}

// revokeUsages clears usage flags, and reads them back, because some modules ignore the change.
func (w *worker) revokeUsages(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, change hsm.AttributeChange) error {
	restricted := view[h]
	restricted.values = maps.Clone(restricted.values)
	var cleared attributes
	for _, a := range usageAttributes {
		if change.Revoke&a.use != 0 && restricted.bool(a.attribute) {
			cleared = append(cleared, attr(a.attribute, false))
			restricted.values[a.attribute] = []byte{0}
		}
	}
	if len(cleared) == 0 {
		return nil
	}

	// This is tried before the change, because a module need not let a flag be set again.
	restricted.pairing = restricted.ownPairing()
	afterwards := maps.Clone(view)
	afterwards[h] = restricted
	if _, err := w.confirmKey(s, afterwards, h, change.Key); err != nil {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "without these usages, it could no longer prove which key it is; nothing was changed"}
	}

	err := w.lib.SetAttributeValue(s, h, cleared)
	if isPermanent(err) || refusesTemplate(err) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "the module does not let its usages be changed: " + err.Error()}
	}
	if err != nil {
		return err
	}

	if now := w.read(s, h); now.incomplete || usage(now)&change.Revoke != 0 {
		return &hsm.Error{Code: hsm.Device, Detail: "the module has accepted the change of its usages, but does not show it"}
	}
	return nil
}
