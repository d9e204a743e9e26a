// This file makes a key that is already on the token look like its copy on another token: it gets the same CKA_ID and CKA_LABEL,
// public key object and certificates. The key's value does not change. In an hsm.Adaptation, Key is the key as it was listed here,
// and Like is the state to reach. A key's companions are the public key objects and certificates with its ID and public key.

package keymgmt

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/issuers"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Adapt implements hsm.Token.Adapt.
func Adapt(w *tokens.Worker, a hsm.AdaptArgs) (hsm.KeysReply, error) {
	like := map[hsm.Ref]hsm.Adaptation{}
	keys := hsm.KeysArgs{Serial: a.Serial}
	var newIDs [][]byte
	for _, one := range a.Keys {
		if err := CheckNames(one.Like); err != nil {
			return hsm.KeysReply{}, err
		}
		like[one.Key.Ref] = one
		keys.Keys = append(keys.Keys, one.Key)
		newIDs = append(newIDs, one.Like.ID)
	}

	// Keys share IDs and issuers, so one adaptation can add certificates that the next does not expect. Each is checked against
	// the state before the first.
	var before p11.ObjectMap
	return w.ChangeKeys(keys, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
		if before == nil {
			before = maps.Clone(view)
		}

		var done hsm.Changed
		there, err := ConfirmKey(w, s, view, h, k)
		if err == nil && !there {
			err = &hsm.Error{Code: hsm.NoKey}
		}
		if err == nil && (!hasCertificates(before, k.ID, like[k.Ref].Beside) || p11.LabelOf(view[h]) != k.Label) {
			err = p11.ErrKeyChanged()
		}
		if err == nil {
			err = adaptOne(w, s, view, h, like[k.Ref])
		}
		done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
		return done
	}, newIDs...)
}

// hasCertificates reports whether the certificates with an ID are exactly ders.
func hasCertificates(v p11.ObjectMap, id []byte, ders [][]byte) bool {
	n := 0
	for _, o := range v {
		if o.Class != pkcs11.CKO_CERTIFICATE || !bytes.Equal(o.Values[pkcs11.CKA_ID], id) {
			continue
		}
		if !slices.ContainsFunc(ders, func(der []byte) bool { return bytes.Equal(der, o.Values[pkcs11.CKA_VALUE]) }) {
			return false
		}
		n++
	}
	return n == len(ders)
}

// adaptOne changes one key and its companions. A key that cannot be renamed still gets its certificates, under its present ID, and
// the refusal is returned afterwards.
func adaptOne(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, a hsm.Adaptation) error {
	var refused error
	if a.Key.Rules&hsm.NotModifiable != 0 && !w.Profile.Terse && (!bytes.Equal(a.Like.ID, a.Key.ID) || a.Like.Label != a.Key.Label) {
		refused = &hsm.Error{Code: hsm.Unsupported,
			Detail: "its label and ID cannot be changed (CKA_MODIFIABLE is false): remove it on this node, and restore it from another"}
		a.Like = withNames(a.Like, a.Key.ID, a.Key.Label)
	}

	if w.Profile.Family == hsm.FamilySmartCardHSM {
		if !bytes.Equal(a.Like.ID, a.Key.ID) {
			if err := adaptCardID(w, s, view, h, &a); err != nil {
				return err
			}
		}
		if err := dropCardCertificate(w, s, view, a); err != nil {
			return err
		}
		// The module derives the public key object from the certificate, so there is none to create. Update the object only if the key
		// has one already, and no certificate is being replaced.
		a.Like.PublicObject = a.Like.PublicObject && a.Key.PublicObject && len(a.Replaced) == 0
	}

	own := view.Companions(a.Key)
	moving := slices.Concat(own, chainCertificatesIn(view, a.Key, own, a.Like))
	if err := adaptNames(w, s, view, h, own, moving, a); err != nil {
		if !bytes.Equal(a.Like.ID, a.Key.ID) { // the key has kept its old ID, so its objects must get that back
			restoreNames(w, s, view, moving)
		}
		return err
	}

	for _, old := range own {
		if !view[old].IsCertificateIn(a.Replaced) {
			continue
		}
		if err := RemoveObject(w, s, view, old); err != nil {
			return err
		}
	}

	return refused
}

// withNames returns a copy of like in which the key has another ID and label. The objects that shared its ID get the new ID too.
func withNames(like hsm.Incoming, id []byte, label string) hsm.Incoming {
	like.Certificates = slices.Clone(like.Certificates)
	for i, c := range like.Certificates {
		if bytes.Equal(c.ID, like.ID) {
			like.Certificates[i].ID = id
		}
	}
	if bytes.Equal(like.PublicStored.ID, like.ID) {
		like.PublicStored.ID = id
	}
	like.ID = id
	like.Label = label
	return like
}

// adaptNames updates the certificates, the public key object and then the key. The key comes last, so that no program finds it
// under a new ID or label without its certificate. own are its companions; moving are those and the certificates of its chain.
func adaptNames(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, own, moving []pkcs11.ObjectHandle,
	a hsm.Adaptation) error {
	a.Like.Certificates = withoutStoredIssuers(view, moving, a.Like)
	for _, c := range a.Like.Certificates {
		if err := adaptCertificate(w, s, view, moving, a.Like.ID, c); err != nil {
			return err
		}
	}

	if a.Like.PublicObject {
		if err := adaptPublic(w, s, view, own, a); err != nil {
			return err
		}
	}

	if err := moveOthers(w, s, view, moving, a); err != nil {
		return err
	}
	return setNames(w, s, view, h, a.Like.ID, a.Like.Label)
}

// chainCertificatesIn returns the certificates of a key's CAs that are stored with its ID, unless another key has that ID too. own are the
// key's companions, and like has the certificates that it is about to get. Any other certificate with the ID may be that of a lost key, and
// programs would pair it with the wrong key if it moved.
func chainCertificatesIn(v p11.ObjectMap, k hsm.Key, own []pkcs11.ObjectHandle, like hsm.Incoming) []pkcs11.ObjectHandle {
	if len(k.ID) == 0 || hasOtherKeyWithID(v, pkcs11.ObjectHandle(k.Ref.Handle), k.ID) {
		return nil
	}

	var list []pkcs11.ObjectHandle
	ders := issuers.WithID(like.Certificates, like.ID)
	for h, o := range v {
		if o.Class == pkcs11.CKO_CERTIFICATE && bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID) {
			list = append(list, h)
			ders = append(ders, o.Values[pkcs11.CKA_VALUE])
		}
	}

	chain := issuers.ChainOf(k.Public, ders)
	return slices.DeleteFunc(list, func(h pkcs11.ObjectHandle) bool { return slices.Contains(own, h) || !v[h].IsCertificateIn(chain) })
}

// moveOthers gives the new ID of a key to the objects in moving that the adaptation does not mention. Programs change one object at a
// time, and an object that stayed under the old ID would no longer be recognized as belonging to the key.
func moveOthers(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, moving []pkcs11.ObjectHandle, a hsm.Adaptation) error {
	named := slices.Clone(a.Replaced)
	for _, c := range a.Like.Certificates {
		named = append(named, c.DER)
	}

	for _, h := range moving {
		o := view[h]
		if o.IsCertificateIn(named) || (o.Class == pkcs11.CKO_PUBLIC_KEY && a.Like.PublicObject) {
			continue
		}
		err := setNames(w, s, view, h, a.Like.ID, string(o.Values[pkcs11.CKA_LABEL]))
		if err != nil && !readOnly(err) { // a read-only object must not prevent the renaming of the key
			return err
		}
	}

	return nil
}

func readOnly(err error) bool {
	return p11.Returned(err, pkcs11.CKR_ATTRIBUTE_READ_ONLY, pkcs11.CKR_ACTION_PROHIBITED)
}

// adaptCertificate renames a certificate, or stores it on the token. moving has the key's companions and the certificates of its
// chain, and id is the key's new ID. A certificate with another ID is a CA's, and is not stored again if the token has it under any ID
// or label.
func adaptCertificate(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, moving []pkcs11.ObjectHandle, id []byte, c hsm.Certificate) error {
	same := func(h pkcs11.ObjectHandle) bool {
		return view[h].Class == pkcs11.CKO_CERTIFICATE && bytes.Equal(view[h].Values[pkcs11.CKA_VALUE], c.DER)
	}
	if slices.ContainsFunc(moving, same) {
		var errs []error
		for _, h := range moving { // a program may have stored the certificate twice
			if same(h) {
				errs = append(errs, setNames(w, s, view, h, c.ID, c.Label))
			}
		}
		return cmp.Or(errs...)
	}

	for h, o := range view {
		if same(h) && (!bytes.Equal(c.ID, id) || bytes.Equal(o.Values[pkcs11.CKA_ID], c.ID)) {
			return nil
		}
	}

	// A change of the key's ID may have left the key's certificate behind, with the same label and an ID that no key has now.
	// Reuse that copy: with a second one, Java would not find the key.
	if bytes.Equal(c.ID, id) && c.Label != "" {
		const noKey = 0 // CK_INVALID_HANDLE, so that every key counts as another one
		for h, o := range view {
			if same(h) && p11.LabelOf(o) == c.Label && !hasOtherKeyWithID(view, noKey, o.Values[pkcs11.CKA_ID]) {
				return setNames(w, s, view, h, c.ID, c.Label)
			}
		}
	}

	h, err := p11.FirstHandle(PutOnToken(w, s, p11.CertificateAttributes(c)))
	if err == nil {
		view[h] = p11.Object{Class: pkcs11.CKO_CERTIFICATE, Values: map[uint][]byte{pkcs11.CKA_VALUE: c.DER, pkcs11.CKA_ID: c.ID}}
	}
	return RefusedCertificate(err, c)
}

// adaptPublic updates the ID, label and subject of the key's public key object, or creates that object.
func adaptPublic(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, own []pkcs11.ObjectHandle, a hsm.Adaptation) error {
	p := a.Like.PublicStored
	listed := a.Key
	listed.ID = listed.PublicStored.ID
	moved := view.Companions(a.Like.Key) // objects that an interrupted change has already given the new ID
	if a.Key.PublicObject {
		own = slices.Concat(own, view.Companions(listed))
	}

	for _, h := range slices.Concat(own, moved) {
		o := view[h]
		if o.Class != pkcs11.CKO_PUBLIC_KEY {
			continue
		}

		var more p11.Attributes
		if !bytes.Equal(o.Values[pkcs11.CKA_SUBJECT], p.Subject) {
			more = append(more, p11.Attr(pkcs11.CKA_SUBJECT, p.Subject))
		}

		err := setNames(w, s, view, h, p.ID, p.Label, more...)
		if !w.Profile.Complete && (p11.IsPermanent(err) || p11.RefusesTemplate(err)) { // the module may have refused only CKA_SUBJECT
			err = setNames(w, s, view, h, p.ID, p.Label)
		}
		if err != nil {
			return err
		}
		return w.SaveSubject(s, h, a.Like.Key)
	}

	template, err := PublicObject(w, a.Like.Key)
	if err != nil {
		return err
	}

	h, err := p11.FirstHandle(PutOnToken(w, s, template))
	if err != nil {
		return err
	}
	return w.SaveSubject(s, h, a.Like.Key)
}

// setNames sets CKA_ID and CKA_LABEL if they differ, together with the attributes in more.
func setNames(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, id []byte, label string, more ...*pkcs11.Attribute) error {
	o := view[h]
	if !bytes.Equal(o.Values[pkcs11.CKA_ID], id) {
		more = append(more, p11.Attr(pkcs11.CKA_ID, id))
	}
	if string(o.Values[pkcs11.CKA_LABEL]) != label {
		more = append(more, p11.Attr(pkcs11.CKA_LABEL, label))
	}
	if len(more) == 0 {
		return nil
	}
	return w.Lib.Rename(s, h, more)
}

// CheckNames refuses names and certificates that no token has.
func CheckNames(k hsm.Incoming) error {
	bad := func(what string) error { return &hsm.Error{Code: hsm.BadInput, Detail: what} }
	if max(len(k.ID), len(k.Label), len(k.PublicStored.ID), len(k.PublicStored.Label)) > hsm.MaxName || len(k.Subject) > hsm.MaxCertificate {
		return bad("ID, label or subject too long")
	}
	for _, c := range k.Certificates {
		if !isSequence(c.DER) || len(c.DER) > hsm.MaxCertificate || max(len(c.ID), len(c.Label)) > hsm.MaxName {
			return bad("a certificate that is none or too large, or has names that are too long")
		}
	}
	return nil
}

// adaptCardID changes the ID of a key before the rest of an adaptation (adapt.go), because OpenSC chooses the file for a new
// certificate by the ID.
func adaptCardID(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, a *hsm.Adaptation) error {
	objects := append(view.Companions(a.Key), h)
	if err := renameAll(w, s, view, objects, hsm.RenameArgs{Key: a.Key, ID: a.Like.ID, Label: a.Key.Label}); err != nil {
		return err
	}
	for _, h := range objects {
		o := view[h]
		o.Values = maps.Clone(o.Values)
		o.Values[pkcs11.CKA_ID] = a.Like.ID
		view[h] = o
	}
	a.Key.ID = a.Like.ID
	return nil
}

// dropCardCertificate removes a replaced certificate before its successor is stored, because OpenSC takes no second one.
func dropCardCertificate(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, a hsm.Adaptation) error {
	own := view.Companions(a.Key)
	i := slices.IndexFunc(own, func(h pkcs11.ObjectHandle) bool { return view[h].IsCertificateIn(a.Replaced) })
	succeeds := func(c hsm.Certificate) bool { return bytes.Equal(c.ID, a.Key.ID) }
	c, err := w.Lib.CardOf(s)
	if c == nil || i < 0 || !slices.ContainsFunc(a.Like.Certificates, succeeds) {
		return err
	}
	if err := c.BeforeCertificate(a.Key.ID, a.Key.Public); err != nil {
		return err
	}
	c.Stale.Store(true) // OpenSC forgets the key's curve or modulus, and does not take them from the successor
	delete(view, own[i])
	return w.Lib.Remove(s, p11.CreatedObject{Handle: own[i]})
}
