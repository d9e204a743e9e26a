// This file reads single objects from a token.

package tokens

import (
	"encoding/binary"
	"maps"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

var readDataObject = []uint{pkcs11.CKA_APPLICATION, pkcs11.CKA_OBJECT_ID, pkcs11.CKA_LABEL, pkcs11.CKA_VALUE}

// ReadData reads a data object if it is public, and of another program. What a private one holds, and what it is called,
// stays with the token.
func (w *Worker) ReadData(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) p11.Object {
	o := p11.Object{Class: pkcs11.CKO_DATA}
	first, err := w.Direct.Attributes(s, h, []uint{pkcs11.CKA_PRIVATE})
	if private := first[pkcs11.CKA_PRIVATE]; err != nil || len(private) != 1 || private[0] != 0 {
		return o
	}
	if values, err := w.Direct.Attributes(s, h, readDataObject); err == nil && string(values[pkcs11.CKA_APPLICATION]) != p11.OwnData {
		o.Values = values
	}
	return o
}

// IsData tells a public data object from others, and from none at all, whose class is the same number.
func IsData(o p11.Object) bool { return o.Class == pkcs11.CKO_DATA && o.Values != nil }

func DataOf(o p11.Object) hsm.Data {
	value, read := o.Values[pkcs11.CKA_VALUE]
	d := hsm.Data{Application: o.Values[pkcs11.CKA_APPLICATION], ObjectID: o.Values[pkcs11.CKA_OBJECT_ID], Label: o.Values[pkcs11.CKA_LABEL],
		Size: len(value), Value: value}
	if !read {
		d.Size = p11.MostAttribute + 1
	}
	if d.Size > hsm.MaxData {
		d.Value = nil
	}
	return d
}

// ReadPublicKey reads a public key object. The caller holds the lock.
func (w *Worker) ReadPublicKey(s pkcs11.SessionHandle, public pkcs11.ObjectHandle) (p11.Object, error) {
	return w.ReadAs(s, public, pkcs11.CKO_PUBLIC_KEY, p11.ReadPublic)
}

// ReadAs reads attributes of an object whose class is known. For an ML-DSA key, it then reads the attributes of ML-DSA too. Other
// objects are not asked for those, because each attribute that an object lacks costs a call. The caller holds Worker.Lock.
func (w *Worker) ReadAs(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, class uint, types []uint) (p11.Object, error) {
	values, err := w.Direct.Attributes(s, h, types)
	o := p11.Object{Class: class, Values: values}
	if err != nil || !o.IsMLDSA() {
		return o, err
	}
	types = []uint{p11.AttrParameterSet}
	if class == pkcs11.CKO_PUBLIC_KEY { // never for a private key, whose CKA_VALUE is the secret
		types = append(types, pkcs11.CKA_VALUE)
	}
	values, err = w.Direct.Attributes(s, h, types)
	maps.Copy(o.Values, values)
	return o, err
}

// Read reads one object. What cannot be read counts as incomplete: a crash, or another program that is
// just writing it.
func (w *Worker) Read(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) p11.Object {
	first, err := w.Direct.Attributes(s, h, []uint{pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN})
	o := p11.Object{Values: first}
	class, ok := o.Ulong(pkcs11.CKA_CLASS)
	if err != nil || !ok {
		absent := err == pkcs11.Error(pkcs11.CKR_OBJECT_HANDLE_INVALID)
		return p11.Object{Incomplete: true, Unidentified: err == nil, Gone: absent, ReadFailed: err != nil && !absent}
	}
	o.Class = class
	if !p11.IsStored(first) { // only partly readable
		return p11.Object{Class: class, Incomplete: true}
	}
	var types []uint
	switch class {
	case pkcs11.CKO_PRIVATE_KEY:
		types = p11.ReadPrivate
	case pkcs11.CKO_SECRET_KEY:
		types = p11.ReadSecret
	case pkcs11.CKO_PUBLIC_KEY:
		types = p11.ReadPublic
	case pkcs11.CKO_CERTIFICATE:
		types = p11.ReadCertificate
	case pkcs11.CKO_DATA:
		return w.ReadData(s, h)
	default:
		return p11.Object{Class: class}
	}
	if o, err = w.ReadAs(s, h, class, types); err != nil {
		return p11.Object{Class: class, Incomplete: true, ReadFailed: true}
	}
	lacks := o.MissingAttribute()
	_, told := o.Values[lacks]
	o.Incomplete = lacks != 0 && !w.unlisted(s, h, o)
	if o.HidesModulus() && !w.Profile.Overlooks { // SoftHSM hides none, but shows parts of a key that another process writes
		o.Incomplete = false
	}
	o.Unidentified, o.Pairing = o.Incomplete && (!told || lacks == pkcs11.CKA_KEY_TYPE), o.OwnPairing()
	return o
}

// readAgain is read for an object that was read before. One call shows that a key is as it was, where reading it takes three.
// Other classes are left to Read, which never asks for CKA_VALUE before it knows the class.
func (w *Worker) readAgain(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, was p11.Object) p11.Object {
	var types []uint
	switch was.Class {
	case pkcs11.CKO_PRIVATE_KEY:
		types = p11.ReadPrivate
	case pkcs11.CKO_SECRET_KEY:
		types = p11.ReadSecret
	case pkcs11.CKO_PUBLIC_KEY:
		types = p11.ReadPublic
	}
	if types == nil || was.Incomplete || was.IsMLDSA() {
		return w.Read(s, h)
	}
	known := maps.Clone(was.Values)
	known[pkcs11.CKA_CLASS], known[pkcs11.CKA_TOKEN] = binary.NativeEndian.AppendUint64(nil, uint64(was.Class)), []byte{1}
	if !w.Direct.Same(s, h, append([]uint{pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN}, types...), known) {
		return w.Read(s, h)
	}
	return p11.Object{Class: was.Class, Values: was.Values, Pairing: was.Pairing}
}

// unlisted reports whether a certificate is whole although it was read without its value: that is too large to be listed, or
// stands elsewhere.
func (w *Worker) unlisted(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) bool {
	if o.Class != pkcs11.CKO_CERTIFICATE {
		return false
	}
	for _, a := range []uint{pkcs11.CKA_VALUE, pkcs11.CKA_URL} {
		if v, err := w.Lib.GetAttributeValue(s, h, p11.Attributes{p11.Attr(a, nil)}); err == nil && len(v[0].Value) > 0 {
			return true
		}
	}
	return false
}
