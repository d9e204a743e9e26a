// This file has helpers for PKCS#11 templates, which are lists of attributes. They return new slices, and leave their arguments
// unchanged. The adjustments of templates for the YubiHSM and for the security officer are here too.

package worker

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/miekg/pkcs11"
)

// valueIn returns the value of an attribute in a template, or nil.
func valueIn(a attributes, attribute uint) []byte {
	if i := slices.IndexFunc(a, func(a *pkcs11.Attribute) bool { return a.Type == attribute }); i >= 0 {
		return a[i].Value
	}
	return nil
}

// unknownNumber is the class or type of a template that has none.
const unknownNumber = ^uint(0)

// numberIn returns the value of a CK_ULONG attribute in a template, or unknownNumber.
func numberIn(a attributes, attribute uint) uint {
	if v := valueIn(a, attribute); len(v) == 8 {
		return uint(binary.NativeEndian.Uint64(v))
	}
	return unknownNumber
}

func isTrue(value []byte) bool { return len(value) == 1 && value[0] != 0 }

// only returns the attributes that have one of the types.
func only(a attributes, types ...uint) attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return !slices.Contains(types, a.Type) })
}

// without returns the attributes that have none of the types.
func without(a attributes, types ...uint) attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return slices.Contains(types, a.Type) })
}

func typesOf(a attributes) (types []uint) {
	for _, one := range a {
		types = append(types, one.Type)
	}
	return types
}

// with returns a template in which more is added, or replaces attributes of the same types. more comes first, because attributes
// such as CKA_MODIFIABLE must stay last (see rules).
func with(a attributes, more ...*pkcs11.Attribute) attributes {
	return slices.Concat(more, without(a, typesOf(more)...))
}

// refusesTemplate reports whether err is one of the return values by which modules reject a template.
func refusesTemplate(err error) bool {
	return returned(err, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, pkcs11.CKR_ATTRIBUTE_READ_ONLY,
		pkcs11.CKR_TEMPLATE_INCONSISTENT, pkcs11.CKR_TEMPLATE_INCOMPLETE, pkcs11.CKR_ARGUMENTS_BAD)
}

// templateVariants returns the templates to try until the object is as intended. There is a second one for private keys that may
// decrypt: in C_UnwrapKey, Yubico's module takes CKA_ENCRYPT for CKA_DECRYPT.
func (c creation) templateVariants() []attributes {
	if c.call != callUnwrap || c.class() != pkcs11.CKO_PRIVATE_KEY || !isTrue(valueIn(c.template, pkcs11.CKA_DECRYPT)) {
		return []attributes{c.template}
	}
	return []attributes{c.template, with(without(c.template, pkcs11.CKA_DECRYPT), attr(pkcs11.CKA_ENCRYPT, true))}
}

// withShortNames leaves out of the call an ID or label that does not fit into a YubiHSM's object; it is set afterwards, when the
// object is read back. The module stores such values in a second object. If there is no room for that, the call fails but keeps
// the first object, and returns no handle by which to remove it.
func (c creation) withShortNames() creation {
	short := func(a attributes) attributes {
		return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool {
			return (a.Type == pkcs11.CKA_ID && len(a.Value) != 2) || (a.Type == pkcs11.CKA_LABEL && len(a.Value) > 40)
		})
	}
	do := c.do
	c.do = func(public, template attributes) (_, _ pkcs11.ObjectHandle, _ error) {
		return do(short(public), short(template))
	}
	return c
}

// visibleToLogin makes the object of a template public if the security officer is logged in, who cannot see private objects.
func (l *library) visibleToLogin(a attributes) attributes {
	if !l.officer {
		return a
	}
	return with(a, attr(pkcs11.CKA_PRIVATE, false))
}

// isName reports whether an attribute is a CKA_ID or CKA_LABEL that is not empty.
func isName(a *pkcs11.Attribute) bool {
	return (a.Type == pkcs11.CKA_ID || a.Type == pkcs11.CKA_LABEL) && len(a.Value) > 0
}

func sameNames(a, b map[uint][]byte) bool {
	return bytes.Equal(a[pkcs11.CKA_ID], b[pkcs11.CKA_ID]) && bytes.Equal(a[pkcs11.CKA_LABEL], b[pkcs11.CKA_LABEL])
}
