package worker

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/miekg/pkcs11"
)

// An object is one object's attributes, as bytes.
type object struct {
	class      uint
	values     map[uint][]byte // nil for what is of no interest here
	checkValue []byte          // of secret keys
	pairing
	incomplete   bool      // half made
	unidentified bool      // incomplete because the module does not tell what it is, so it may be whole
	temporary    bool      // a temporary object of this worker
	gone         bool      // gone since it was found, or just being written
	readFailed   bool      // the module failed to read it, which says nothing of what it is
	maybeChanged bool      // it may have changed; see listing_large.go
	rereadAt     time.Time // from when on it is read once more, because another program was perhaps still writing it
	partialSince time.Time // since when it can be read in parts only; until settleTime is over, what was read before counts
}

// equal tells whether two readings of an object say the same.
func (o object) equal(other object) bool {
	return o.class == other.class && o.incomplete == other.incomplete && o.unidentified == other.unidentified &&
		maps.EqualFunc(o.values, other.values, bytes.Equal)
}

// isStable reports whether an object was read whole, and nothing suggests that it is still being written.
func (o object) isStable() bool {
	return o.values != nil && !o.incomplete && o.partialSince.IsZero() && o.rereadAt.IsZero()
}

// isKey reports whether the object is a private or secret key.
func (o object) isKey() bool {
	return o.class == pkcs11.CKO_PRIVATE_KEY || o.class == pkcs11.CKO_SECRET_KEY
}

func (o object) bool(attribute uint) bool {
	v := o.values[attribute]
	return len(v) == 1 && v[0] != 0
}

func (o object) ulong(attribute uint) (uint, bool) {
	v := o.values[attribute]
	if len(v) != 8 {
		return 0, false
	}
	return uint(binary.NativeEndian.Uint64(v)), true
}

// What is read of each class.
var (
	readKey = []uint{pkcs11.CKA_KEY_TYPE, pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_SENSITIVE, pkcs11.CKA_EXTRACTABLE,
		pkcs11.CKA_LOCAL, pkcs11.CKA_WRAP_WITH_TRUSTED, pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE,
		pkcs11.CKA_ALLOWED_MECHANISMS, pkcs11.CKA_PRIVATE, pkcs11.CKA_MODIFIABLE, pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_SIGN, pkcs11.CKA_DECRYPT, pkcs11.CKA_UNWRAP, pkcs11.CKA_DERIVE}
	readPrivate = append(slices.Clip(readKey), pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_ALWAYS_AUTHENTICATE, pkcs11.CKA_SUBJECT,
		pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_UNWRAP_TEMPLATE, attrDeriveTemplate)
	readSecret = append(slices.Clip(readKey), pkcs11.CKA_VERIFY, pkcs11.CKA_ENCRYPT, pkcs11.CKA_WRAP, pkcs11.CKA_VALUE_LEN,
		pkcs11.CKA_WRAP_TEMPLATE, pkcs11.CKA_UNWRAP_TEMPLATE, attrDeriveTemplate)
	readPublic = []uint{pkcs11.CKA_KEY_TYPE, pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_VERIFY, pkcs11.CKA_VERIFY_RECOVER, pkcs11.CKA_ENCRYPT, pkcs11.CKA_WRAP,
		pkcs11.CKA_SUBJECT, pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE, pkcs11.CKA_PRIVATE, pkcs11.CKA_MODIFIABLE, pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE,
		pkcs11.CKA_DERIVE, pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_EC_POINT}
	readCertificate = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKA_VALUE}
)

// read reads one object. What cannot be read counts as incomplete: a crash, or another program that is
// just writing it.
func (w *worker) read(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) object {
	first, err := w.direct.attributes(s, h, []uint{pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN})
	o := object{values: first}
	class, ok := o.ulong(pkcs11.CKA_CLASS)
	if err != nil || !ok {
		absent := err == pkcs11.Error(pkcs11.CKR_OBJECT_HANDLE_INVALID)
		return object{incomplete: true, unidentified: err == nil, gone: absent, readFailed: err != nil && !absent}
	}
	o.class = class
	if !isStored(first) { // only partly readable
		return object{class: class, incomplete: true}
	}
	var types []uint
	switch class {
	case pkcs11.CKO_PRIVATE_KEY:
		types = readPrivate
	case pkcs11.CKO_SECRET_KEY:
		types = readSecret
	case pkcs11.CKO_PUBLIC_KEY:
		types = readPublic
	case pkcs11.CKO_CERTIFICATE:
		types = readCertificate
	case pkcs11.CKO_DATA:
		return w.readData(s, h)
	default:
		return object{class: class}
	}
	if o, err = w.readAs(s, h, class, types); err != nil {
		return object{class: class, incomplete: true, readFailed: true}
	}
	lacks := o.missingAttribute()
	_, told := o.values[lacks]
	o.incomplete = lacks != 0 && !w.unlisted(s, h, o)
	if o.hidesModulus() && !w.profile.Overlooks { // SoftHSM hides none, but shows parts of a key that another process writes
		o.incomplete = false
	}
	o.unidentified, o.pairing = o.incomplete && (!told || lacks == pkcs11.CKA_KEY_TYPE), o.ownPairing()
	return o
}

// hidesModulus reports whether the module does not show the modulus of a private RSA key. Such a key is identified by a signature.
func (o object) hidesModulus() bool {
	keyType, typed := o.ulong(pkcs11.CKA_KEY_TYPE)
	_, shown := o.values[pkcs11.CKA_MODULUS]
	return o.class == pkcs11.CKO_PRIVATE_KEY && typed && keyType == pkcs11.CKK_RSA && !shown
}

// readAgain is read for an object that was read before. One call shows that a key is as it was, where reading it takes three.
// Other classes are left to read, which never asks for CKA_VALUE before it knows the class.
func (w *worker) readAgain(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, was object) object {
	var types []uint
	switch was.class {
	case pkcs11.CKO_PRIVATE_KEY:
		types = readPrivate
	case pkcs11.CKO_SECRET_KEY:
		types = readSecret
	case pkcs11.CKO_PUBLIC_KEY:
		types = readPublic
	}
	if types == nil || was.incomplete || was.isMLDSA() {
		return w.read(s, h)
	}
	known := maps.Clone(was.values)
	known[pkcs11.CKA_CLASS], known[pkcs11.CKA_TOKEN] = binary.NativeEndian.AppendUint64(nil, uint64(was.class)), []byte{1}
	if !w.direct.same(s, h, append([]uint{pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN}, types...), known) {
		return w.read(s, h)
	}
	return object{class: was.class, values: was.values, pairing: was.pairing}
}

// unlisted reports whether a certificate is whole although it was read without its value: that is too large to be listed, or
// stands elsewhere.
func (w *worker) unlisted(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) bool {
	if o.class != pkcs11.CKO_CERTIFICATE {
		return false
	}
	for _, a := range []uint{pkcs11.CKA_VALUE, pkcs11.CKA_URL} {
		if v, err := w.lib.GetAttributeValue(s, h, attributes{attr(a, nil)}); err == nil && len(v[0].Value) > 0 {
			return true
		}
	}
	return false
}

// missingAttribute returns an attribute that a whole object of its kind has, and this one has not; 0 if there is none. Modules write the numbers
// last, so an object that has them has the rest too.
func (o object) missingAttribute() uint {
	var needed []uint
	public := o.class == pkcs11.CKO_PUBLIC_KEY
	switch kt, told := o.ulong(pkcs11.CKA_KEY_TYPE); {
	case o.class == pkcs11.CKO_CERTIFICATE, kt == keyTypeMLDSA && public:
		needed = []uint{pkcs11.CKA_VALUE}
	case !told:
		return pkcs11.CKA_KEY_TYPE
	case o.class == pkcs11.CKO_SECRET_KEY:
	case kt == pkcs11.CKK_RSA:
		needed = []uint{pkcs11.CKA_MODULUS}
	case kt == pkcs11.CKK_EC || kt == keyTypeEdwards || kt == keyTypeMontgomery:
		if needed = []uint{pkcs11.CKA_EC_PARAMS}; public {
			needed = append(needed, pkcs11.CKA_EC_POINT)
		}
	}
	if i := slices.IndexFunc(needed, func(t uint) bool { return len(o.values[t]) == 0 }); i >= 0 {
		return needed[i]
	}
	return 0
}
