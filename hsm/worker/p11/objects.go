package p11

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An Object is one object's attributes, as bytes.
type Object struct {
	Class      uint
	Values     map[uint][]byte // nil for what is of no interest here
	CheckValue []byte          // of secret keys
	Pairing
	Incomplete   bool      // half made
	Unidentified bool      // incomplete because the module does not tell what it is, so it may be whole
	Temporary    bool      // a temporary object of this worker
	Gone         bool      // gone since it was found, or just being written
	ReadFailed   bool      // the module failed to read it, which says nothing of what it is
	MaybeChanged bool      // it may have changed; see tokens/listing_large.go
	RereadAt     time.Time // from when on it is read once more, because another program was perhaps still writing it
	PartialSince time.Time // since when it can be read in parts only; until tokens.settleTime is over, what was read before counts
}

// Equal tells whether two readings of an object say the same.
func (o Object) Equal(other Object) bool {
	return o.Class == other.Class && o.Incomplete == other.Incomplete && o.Unidentified == other.Unidentified &&
		maps.EqualFunc(o.Values, other.Values, bytes.Equal)
}

// IsStable reports whether an object was read whole, and nothing suggests that it is still being written.
func (o Object) IsStable() bool {
	return o.Values != nil && !o.Incomplete && o.PartialSince.IsZero() && o.RereadAt.IsZero()
}

// IsKey reports whether the object is a private or secret key.
func (o Object) IsKey() bool {
	return o.Class == pkcs11.CKO_PRIVATE_KEY || o.Class == pkcs11.CKO_SECRET_KEY
}

func (o Object) Bool(attribute uint) bool {
	v := o.Values[attribute]
	return len(v) == 1 && v[0] != 0
}

func (o Object) Ulong(attribute uint) (uint, bool) {
	v := o.Values[attribute]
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
	ReadPrivate = append(slices.Clip(readKey), pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_ALWAYS_AUTHENTICATE, pkcs11.CKA_SUBJECT,
		pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_UNWRAP_TEMPLATE, AttrDeriveTemplate)
	ReadSecret = append(slices.Clip(readKey), pkcs11.CKA_VERIFY, pkcs11.CKA_ENCRYPT, pkcs11.CKA_WRAP, pkcs11.CKA_VALUE_LEN,
		pkcs11.CKA_WRAP_TEMPLATE, pkcs11.CKA_UNWRAP_TEMPLATE, AttrDeriveTemplate)
	ReadPublic = []uint{pkcs11.CKA_KEY_TYPE, pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_VERIFY, pkcs11.CKA_VERIFY_RECOVER, pkcs11.CKA_ENCRYPT, pkcs11.CKA_WRAP,
		pkcs11.CKA_SUBJECT, pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE, pkcs11.CKA_PRIVATE, pkcs11.CKA_MODIFIABLE, pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE,
		pkcs11.CKA_DERIVE, pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_EC_POINT}
	ReadCertificate = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKA_VALUE}
)

// HidesModulus reports whether the module does not show the modulus of a private RSA key. Such a key is identified by a signature.
func (o Object) HidesModulus() bool {
	keyType, typed := o.Ulong(pkcs11.CKA_KEY_TYPE)
	_, shown := o.Values[pkcs11.CKA_MODULUS]
	return o.Class == pkcs11.CKO_PRIVATE_KEY && typed && keyType == pkcs11.CKK_RSA && !shown
}

// MissingAttribute returns an attribute that a whole object of its kind has, and this one has not; 0 if there is none. Modules write the numbers
// last, so an object that has them has the rest too.
func (o Object) MissingAttribute() uint {
	var needed []uint
	public := o.Class == pkcs11.CKO_PUBLIC_KEY
	switch kt, told := o.Ulong(pkcs11.CKA_KEY_TYPE); {
	case o.Class == pkcs11.CKO_CERTIFICATE, kt == KeyTypeMLDSA && public:
		needed = []uint{pkcs11.CKA_VALUE}
	case !told:
		return pkcs11.CKA_KEY_TYPE
	case o.Class == pkcs11.CKO_SECRET_KEY:
	case kt == pkcs11.CKK_RSA:
		needed = []uint{pkcs11.CKA_MODULUS}
	case kt == pkcs11.CKK_EC || kt == KeyTypeEdwards || kt == KeyTypeMontgomery:
		if needed = []uint{pkcs11.CKA_EC_PARAMS}; public {
			needed = append(needed, pkcs11.CKA_EC_POINT)
		}
	}
	if i := slices.IndexFunc(needed, func(t uint) bool { return len(o.Values[t]) == 0 }); i >= 0 {
		return needed[i]
	}
	return 0
}

func (o Object) IsCertificateIn(ders [][]byte) bool {
	return o.Class == pkcs11.CKO_CERTIFICATE && slices.ContainsFunc(ders, func(der []byte) bool { return bytes.Equal(der, o.Values[pkcs11.CKA_VALUE]) })
}

// An ObjectMap is all objects of a token, as they are under the lock that is still held. It shares their values with the listing.
type ObjectMap map[pkcs11.ObjectHandle]Object

// Companions are the objects that stand beside a private key: the public key objects and the certificates that have its ID
// and certainly are its own, since they have its public key.
func (v ObjectMap) Companions(k hsm.Key) []pkcs11.ObjectHandle {
	if k.Class != hsm.PrivateKey || len(k.Public) == 0 {
		return nil
	}
	var found []pkcs11.ObjectHandle
	for h, o := range v {
		if (o.Class == pkcs11.CKO_PUBLIC_KEY || o.Class == pkcs11.CKO_CERTIFICATE) && bytes.Equal(o.Public, k.Public) && bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID) {
			found = append(found, h)
		}
	}
	return found
}

// OwnData is the application of data objects that this program makes for itself (tokens/touch.go).
const OwnData = "keyferry"

func (o Object) Protected() bool {
	return o.Class == pkcs11.CKO_PRIVATE_KEY && o.Bool(pkcs11.CKA_SENSITIVE) && o.Bool(pkcs11.CKA_WRAP_WITH_TRUSTED)
}

func (o Object) IsDomainKey() bool {
	return o.Class == pkcs11.CKO_SECRET_KEY && bytes.HasPrefix(o.Values[pkcs11.CKA_ID], DomainID(""))
}

func DomainID(domain string) []byte { return []byte(hsm.DomainKey + "/" + domain) }

func LabelOf(o Object) string { return string(o.Values[pkcs11.CKA_LABEL]) }

// ParseMechanisms reads an array of CK_MECHANISM_TYPE, sorted.
func ParseMechanisms(b []byte) []uint32 {
	var list []uint32
	for ; len(b) >= 8; b = b[8:] {
		if m := binary.NativeEndian.Uint64(b); m <= math.MaxUint32 {
			list = append(list, uint32(m))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
