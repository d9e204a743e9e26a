// This file has helpers for PKCS#11 templates, which are lists of attributes. They return new slices, and leave their arguments
// unchanged. The adjustments of templates for the YubiHSM and for the security officer are here too.

package p11

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// ValueIn returns the value of an attribute in a template, or nil.
func ValueIn(a Attributes, attribute uint) []byte {
	if i := slices.IndexFunc(a, func(a *pkcs11.Attribute) bool { return a.Type == attribute }); i >= 0 {
		return a[i].Value
	}
	return nil
}

// UnknownNumber is the class or type of a template that has none.
const UnknownNumber = ^uint(0)

// NumberIn returns the value of a CK_ULONG attribute in a template, or UnknownNumber.
func NumberIn(a Attributes, attribute uint) uint {
	if v := ValueIn(a, attribute); len(v) == 8 {
		return uint(binary.NativeEndian.Uint64(v))
	}
	return UnknownNumber
}

func isTrue(value []byte) bool { return len(value) == 1 && value[0] != 0 }

// Only returns the attributes that have one of the types.
func Only(a Attributes, types ...uint) Attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return !slices.Contains(types, a.Type) })
}

// Without returns the attributes that have none of the types.
func Without(a Attributes, types ...uint) Attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool { return slices.Contains(types, a.Type) })
}

func typesOf(a Attributes) (types []uint) {
	for _, one := range a {
		types = append(types, one.Type)
	}
	return types
}

// With returns a template in which more is added, or replaces attributes of the same types. more comes first, because attributes
// such as CKA_MODIFIABLE must stay last (see AttributesOfRules).
func With(a Attributes, more ...*pkcs11.Attribute) Attributes {
	return slices.Concat(more, Without(a, typesOf(more)...))
}

// RefusesTemplate reports whether err is one of the return values by which modules reject a template.
func RefusesTemplate(err error) bool {
	return Returned(err, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, pkcs11.CKR_ATTRIBUTE_READ_ONLY,
		pkcs11.CKR_TEMPLATE_INCONSISTENT, pkcs11.CKR_TEMPLATE_INCOMPLETE, pkcs11.CKR_ARGUMENTS_BAD)
}

// templateVariants returns the templates to try until the object is as intended. There is a second one for private keys that may
// decrypt: in C_UnwrapKey, Yubico's module takes CKA_ENCRYPT for CKA_DECRYPT.
func (c Creation) templateVariants() []Attributes {
	if c.call != CallUnwrap || c.Class() != pkcs11.CKO_PRIVATE_KEY || !isTrue(ValueIn(c.Template, pkcs11.CKA_DECRYPT)) {
		return []Attributes{c.Template}
	}
	return []Attributes{c.Template, With(Without(c.Template, pkcs11.CKA_DECRYPT), Attr(pkcs11.CKA_ENCRYPT, true))}
}

// withShortNames leaves out of the call an ID or label that does not fit into a YubiHSM's object; it is set afterwards, when the
// object is read back. The module stores such values in a second object. If there is no room for that, the call fails but keeps
// the first object, and returns no handle by which to remove it.
func (c Creation) withShortNames() Creation {
	short := func(a Attributes) Attributes {
		return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool {
			return (a.Type == pkcs11.CKA_ID && len(a.Value) != 2) || (a.Type == pkcs11.CKA_LABEL && len(a.Value) > 40)
		})
	}
	do := c.do
	c.do = func(public, template Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
		return do(short(public), short(template))
	}
	return c
}

// visibleToLogin makes the object of a template public if the security officer is logged in, who cannot see private objects.
func (l *Library) visibleToLogin(a Attributes) Attributes {
	if !l.Officer {
		return a
	}
	return With(a, Attr(pkcs11.CKA_PRIVATE, false))
}

// IsName reports whether an attribute is a CKA_ID or CKA_LABEL that is not empty.
func IsName(a *pkcs11.Attribute) bool {
	return (a.Type == pkcs11.CKA_ID || a.Type == pkcs11.CKA_LABEL) && len(a.Value) > 0
}

func sameNames(a, b map[uint][]byte) bool {
	return bytes.Equal(a[pkcs11.CKA_ID], b[pkcs11.CKA_ID]) && bytes.Equal(a[pkcs11.CKA_LABEL], b[pkcs11.CKA_LABEL])
}

func AttributesOfDates(start, end time.Time) Attributes {
	var a Attributes
	if !start.IsZero() {
		a = append(a, Attr(pkcs11.CKA_START_DATE, []byte(start.Format("20060102"))))
	}
	if !end.IsZero() {
		a = append(a, Attr(pkcs11.CKA_END_DATE, []byte(end.Format("20060102"))))
	}
	return a
}

func CertificateAttributes(c hsm.Certificate) Attributes {
	a := Attributes{
		Attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), Attr(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509), Attr(pkcs11.CKA_PRIVATE, false),
		Attr(pkcs11.CKA_ID, c.ID), Attr(pkcs11.CKA_LABEL, c.Label), Attr(pkcs11.CKA_VALUE, c.DER),
	}
	if n, err := pubkey.CertificateNames(c.DER); err == nil { // modules require these in addition to the value
		a = append(a, Attr(pkcs11.CKA_SUBJECT, n.Subject), Attr(pkcs11.CKA_ISSUER, n.Issuer), Attr(pkcs11.CKA_SERIAL_NUMBER, n.Serial))
	}
	return a
}

func ClassOf(c hsm.Class) uint {
	if c == hsm.SecretKey {
		return pkcs11.CKO_SECRET_KEY
	}
	return pkcs11.CKO_PRIVATE_KEY
}

type Attributes = []*pkcs11.Attribute

func Attr(t uint, v any) *pkcs11.Attribute { return pkcs11.NewAttribute(t, v) }

func Mechanism(m uint, parameter any) []*pkcs11.Mechanism {
	return []*pkcs11.Mechanism{pkcs11.NewMechanism(m, parameter)}
}

// UsageOf sets each usage of a class explicitly: what is left out gets a default, and the defaults of
// modules allow too much.
func UsageOf(class uint, u hsm.Usage) Attributes {
	which := hsm.UseSign | hsm.UseSignRecover | hsm.UseDecrypt | hsm.UseUnwrap | hsm.UseDerive
	switch class {
	case pkcs11.CKO_PUBLIC_KEY:
		which = hsm.UseVerify | hsm.UseEncrypt | hsm.UseWrap | hsm.UseDerive | hsm.UseVerifyRecover
	case pkcs11.CKO_SECRET_KEY:
		which = hsm.UseSign | hsm.UseVerify | hsm.UseEncrypt | hsm.UseDecrypt | hsm.UseWrap | hsm.UseUnwrap | hsm.UseDerive
	}
	var a Attributes
	for _, n := range UsageAttributes {
		if which&n.Use != 0 {
			a = append(a, Attr(n.Attribute, u&n.Use != 0))
		}
	}
	return a
}

// SessionSecret is the template of a secret key that lives only in a session and never leaves it in
// plaintext.
func SessionSecret(keyType uint, u hsm.Usage, more ...*pkcs11.Attribute) Attributes {
	a := Attributes{
		Attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), Attr(pkcs11.CKA_KEY_TYPE, keyType),
		Attr(pkcs11.CKA_TOKEN, false), Attr(pkcs11.CKA_PRIVATE, true), Attr(pkcs11.CKA_SENSITIVE, true),
	}
	a = append(a, UsageOf(pkcs11.CKO_SECRET_KEY, u)...)
	return append(a, more...)
}

var RuleAttributes = []struct {
	Rule      hsm.Rules
	Attribute uint
}{ // CKA_MODIFIABLE is the last, since SoftHSM takes no attribute after it
	{hsm.NotPrivate, pkcs11.CKA_PRIVATE}, {hsm.NotCopyable, pkcs11.CKA_COPYABLE},
	{hsm.NotDestroyable, pkcs11.CKA_DESTROYABLE}, {hsm.NotModifiable, pkcs11.CKA_MODIFIABLE},
}

// AttributesOfRules returns the attributes that give a new object the rules r, except for CKA_PRIVATE. They must end the template.
func AttributesOfRules(r hsm.Rules) Attributes {
	var a Attributes
	for _, n := range RuleAttributes[1:] {
		if r&n.Rule != 0 {
			a = append(a, Attr(n.Attribute, false))
		}
	}
	return a
}

var UsageAttributes = []struct {
	Use       hsm.Usage
	Attribute uint
}{
	{hsm.UseSign, pkcs11.CKA_SIGN}, {hsm.UseSignRecover, pkcs11.CKA_SIGN_RECOVER}, {hsm.UseVerify, pkcs11.CKA_VERIFY},
	{hsm.UseEncrypt, pkcs11.CKA_ENCRYPT}, {hsm.UseDecrypt, pkcs11.CKA_DECRYPT}, {hsm.UseWrap, pkcs11.CKA_WRAP},
	{hsm.UseUnwrap, pkcs11.CKA_UNWRAP}, {hsm.UseDerive, pkcs11.CKA_DERIVE}, {hsm.UseVerifyRecover, pkcs11.CKA_VERIFY_RECOVER},
}
