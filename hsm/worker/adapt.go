package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// adapt makes what is stored with keys like what is stored with them elsewhere.
func (w *worker) adapt(a hsm.AdaptArgs) (hsm.KeysReply, error) {
	like := map[hsm.Ref]hsm.Adaptation{}
	keys := hsm.KeysArgs{Serial: a.Serial}
	for _, one := range a.Keys {
		if err := checkNames(one.Like); err != nil {
			return hsm.KeysReply{}, err
		}
		like[one.Key.Ref] = one
		keys.Keys = append(keys.Keys, one.Key)
	}
	return w.changing(keys, func(s pkcs11.SessionHandle, view tokenView, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
		var done hsm.Changed
		there, err := w.still(s, view, h, k)
		if err == nil && !there {
			err = &hsm.Error{Code: hsm.NoKey}
		}
		if err == nil && !view.certified(k.ID, like[k.Ref].Beside) {
			err = another()
		}
		if err == nil {
			err = w.adaptOne(s, view, h, like[k.Ref])
		}
		done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		return done
	})
}

// certified reports whether exactly some certificates have an ID.
func (v tokenView) certified(id []byte, ders [][]byte) bool {
	n := 0
	for _, o := range v {
		if o.class != pkcs11.CKO_CERTIFICATE || !bytes.Equal(o.values[pkcs11.CKA_ID], id) {
			continue
		}
		if !slices.ContainsFunc(ders, func(der []byte) bool { return bytes.Equal(der, o.values[pkcs11.CKA_VALUE]) }) {
			return false
		}
		n++
	}
	return n == len(ders)
}

// adaptOne changes what stands beside the key first, so that no program finds it under a new name without its certificate.
func (w *worker) adaptOne(s pkcs11.SessionHandle, view tokenView, h pkcs11.ObjectHandle, a hsm.Adaptation) error {
	own := view.companions(a.Key)
	for _, c := range a.Like.Certificates {
		if err := w.adaptCertificate(s, view, own, a.Like.ID, c); err != nil {
			return err
		}
	}
	if a.Like.PublicObject {
		if err := w.adaptPublic(s, view, own, a.Like); err != nil {
			return err
		}
	}
	if err := w.moveOthers(s, view, own, a); err != nil {
		return err
	}
	if err := w.setNames(s, view, h, a.Like.ID, a.Like.Label); err != nil {
		return err
	}
	for _, old := range own {
		if !view[old].isCertificateIn(a.Replaced) {
			continue
		}
		if err := w.removeObject(s, view, old); err != nil {
			return err
		}
	}
	return nil
}

func (o object) isCertificateIn(ders [][]byte) bool {
	return o.class == pkcs11.CKO_CERTIFICATE && slices.ContainsFunc(ders, func(der []byte) bool { return bytes.Equal(der, o.values[pkcs11.CKA_VALUE]) })
}

// moveOthers gives the new ID of a key to those of its objects that the adaptation does not name. Programs change one object at a
// time, and one that stayed under the old ID would no longer be recognized as the key's own.
func (w *worker) moveOthers(s pkcs11.SessionHandle, view tokenView, own []pkcs11.ObjectHandle, a hsm.Adaptation) error {
	named := slices.Clone(a.Replaced)
	for _, c := range a.Like.Certificates {
		named = append(named, c.DER)
	}
	for _, h := range own {
		o := view[h]
		if o.isCertificateIn(named) || o.class == pkcs11.CKO_PUBLIC_KEY && a.Like.PublicObject {
			continue
		}
		err := w.setNames(s, view, h, a.Like.ID, string(o.values[pkcs11.CKA_LABEL]))
		if err != nil && !readOnly(err) { // an object that cannot be changed does not keep the key from following
			return err
		}
	}
	return nil
}

func readOnly(err error) bool {
	return err == pkcs11.Error(pkcs11.CKR_ATTRIBUTE_READ_ONLY) || err == pkcs11.Error(pkcs11.CKR_ACTION_PROHIBITED)
}

// adaptCertificate gives a certificate its names, or puts it on the token. An authority's certificate is stored once, whatever it is
// called here.
func (w *worker) adaptCertificate(s pkcs11.SessionHandle, view tokenView, own []pkcs11.ObjectHandle, id []byte, c hsm.Certificate) error {
	same := func(h pkcs11.ObjectHandle) bool {
		return view[h].class == pkcs11.CKO_CERTIFICATE && bytes.Equal(view[h].values[pkcs11.CKA_VALUE], c.DER)
	}
	if i := slices.IndexFunc(own, same); i >= 0 {
		return w.setNames(s, view, own[i], c.ID, c.Label)
	}
	for h, o := range view {
		if same(h) && (!bytes.Equal(c.ID, id) || bytes.Equal(o.values[pkcs11.CKA_ID], c.ID)) {
			return nil
		}
	}
	h, err := w.put(s, certificateAttributes(c))
	if err == nil {
		view[h] = object{class: pkcs11.CKO_CERTIFICATE, values: map[uint][]byte{pkcs11.CKA_VALUE: c.DER, pkcs11.CKA_ID: c.ID}}
	}
	return err
}

func (w *worker) adaptPublic(s pkcs11.SessionHandle, view tokenView, own []pkcs11.ObjectHandle, like hsm.Incoming) error {
	p := like.PublicStored
	for _, h := range own {
		o := view[h]
		if o.class != pkcs11.CKO_PUBLIC_KEY {
			continue
		}
		var more attributes
		if !bytes.Equal(o.values[pkcs11.CKA_SUBJECT], p.Subject) {
			more = append(more, attr(pkcs11.CKA_SUBJECT, p.Subject))
		}
		return w.setNames(s, view, h, p.ID, p.Label, more...)
	}
	a, err := w.publicObject(like.Key)
	if err != nil {
		return err
	}
	_, err = w.put(s, a)
	return err
}

// setNames changes CKA_ID and CKA_LABEL where they are others, with some more attributes.
func (w *worker) setNames(s pkcs11.SessionHandle, view tokenView, h pkcs11.ObjectHandle, id []byte, label string, more ...*pkcs11.Attribute) error {
	o := view[h]
	if !bytes.Equal(o.values[pkcs11.CKA_ID], id) {
		more = append(more, attr(pkcs11.CKA_ID, id))
	}
	if string(o.values[pkcs11.CKA_LABEL]) != label {
		more = append(more, attr(pkcs11.CKA_LABEL, label))
	}
	if len(more) == 0 {
		return nil
	}
	return w.ctx.SetAttributeValue(s, h, more)
}
