package worker

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/miekg/pkcs11"
)

func valueIn(a attributes, attribute uint) []byte {
	if i := slices.IndexFunc(a, func(a *pkcs11.Attribute) bool { return a.Type == attribute }); i >= 0 {
		return a[i].Value
	}
	return nil
}

// unknownNumber is the class or type of a template that has none.
const unknownNumber = ^uint(0)

func numberIn(a attributes, attribute uint) uint {
	if v := valueIn(a, attribute); len(v) == 8 {
		return uint(binary.NativeEndian.Uint64(v))
	}
	return unknownNumber
}

func isTrue(value []byte) bool { return len(value) == 1 && value[0] != 0 }

func only(a attributes, types ...uint) attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return !slices.Contains(types, a.Type) })
}

func without(a attributes, types ...uint) attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return slices.Contains(types, a.Type) })
}

func typesOf(a attributes) (types []uint) {
	for _, one := range a {
		types = append(types, one.Type)
	}
	return types
}

// with sets attributes. They come first, because rules must come last.
func with(a attributes, more ...*pkcs11.Attribute) attributes {
	return slices.Concat(more, without(a, typesOf(more)...))
}

func refusesTemplate(err error) bool {
	return returned(err, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, pkcs11.CKR_ATTRIBUTE_READ_ONLY,
		pkcs11.CKR_TEMPLATE_INCONSISTENT, pkcs11.CKR_TEMPLATE_INCOMPLETE, pkcs11.CKR_ARGUMENTS_BAD)
}

// templateVariants returns the templates that can lead to the intended object. In C_UnwrapKey, Yubico's module takes CKA_ENCRYPT for CKA_DECRYPT.
func (c creation) templateVariants() []attributes {
	if c.call != callUnwrap || c.class() != pkcs11.CKO_PRIVATE_KEY || !isTrue(valueIn(c.template, pkcs11.CKA_DECRYPT)) {
		return []attributes{c.template}
	}
	return []attributes{c.template, with(without(c.template, pkcs11.CKA_DECRYPT), attr(pkcs11.CKA_ENCRYPT, true))}
}

// withShortNames leaves the names that do not fit into a YubiHSM's object to the correction. Its module stores them in a second object.
// If there is no room for that, the call fails and keeps the first, without a handle by which to remove it.
func (c creation) withShortNames() creation {
	short := func(a attributes) attributes {
		return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool {
			return a.Type == pkcs11.CKA_ID && len(a.Value) != 2 || a.Type == pkcs11.CKA_LABEL && len(a.Value) > 40
		})
	}
	do := c.do
	c.do = func(public, template attributes) (_, _ pkcs11.ObjectHandle, _ error) {
		return do(short(public), short(template))
	}
	return c
}

// visibleToLogin returns a template for an object that the one who is logged in can see.
func (l *library) visibleToLogin(a attributes) attributes {
	if !l.officer {
		return a
	}
	return with(a, attr(pkcs11.CKA_PRIVATE, false))
}

func isName(a *pkcs11.Attribute) bool {
	return (a.Type == pkcs11.CKA_ID || a.Type == pkcs11.CKA_LABEL) && len(a.Value) > 0
}

func sameNames(a, b map[uint][]byte) bool {
	return bytes.Equal(a[pkcs11.CKA_ID], b[pkcs11.CKA_ID]) && bytes.Equal(a[pkcs11.CKA_LABEL], b[pkcs11.CKA_LABEL])
}
