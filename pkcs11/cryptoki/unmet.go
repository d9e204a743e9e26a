// A new object can lack attributes that its program asked for. Each template that is not refused is compared with the object that it
// has created. The node does that for a key on the token, and the cluster keeps the result. The agent does it for all other objects.

package cryptoki

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// keyMaterial are the attributes from which an object is made. They have several encodings, and an unusable value is refused.
var keyMaterial = []uint64{pkcs11.CKA_VALUE, pkcs11.CKA_VALUE_LEN, pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_EC_POINT}

var flagNames = map[uint64]string{pkcs11.CKA_TOKEN: "CKA_TOKEN", pkcs11.CKA_PRIVATE: "CKA_PRIVATE", pkcs11.CKA_SENSITIVE: "CKA_SENSITIVE",
	pkcs11.CKA_EXTRACTABLE: "CKA_EXTRACTABLE", pkcs11.CKA_COPYABLE: "CKA_COPYABLE", pkcs11.CKA_MODIFIABLE: "CKA_MODIFIABLE",
	pkcs11.CKA_DESTROYABLE: "CKA_DESTROYABLE", pkcs11.CKA_TRUSTED: "CKA_TRUSTED", pkcs11.CKA_WRAP_WITH_TRUSTED: "CKA_WRAP_WITH_TRUSTED",
	pkcs11.CKA_SIGN: "CKA_SIGN", pkcs11.CKA_VERIFY: "CKA_VERIFY", pkcs11.CKA_ENCRYPT: "CKA_ENCRYPT", pkcs11.CKA_DECRYPT: "CKA_DECRYPT",
	pkcs11.CKA_WRAP: "CKA_WRAP", pkcs11.CKA_UNWRAP: "CKA_UNWRAP", pkcs11.CKA_DERIVE: "CKA_DERIVE",
	pkcs11.CKA_SIGN_RECOVER: "CKA_SIGN_RECOVER", pkcs11.CKA_VERIFY_RECOVER: "CKA_VERIFY_RECOVER"}

var valueNames = map[uint64]string{pkcs11.CKA_LABEL: "CKA_LABEL", pkcs11.CKA_ID: "CKA_ID", pkcs11.CKA_SUBJECT: "CKA_SUBJECT",
	pkcs11.CKA_ISSUER: "CKA_ISSUER", pkcs11.CKA_SERIAL_NUMBER: "CKA_SERIAL_NUMBER", pkcs11.CKA_MODULUS_BITS: "CKA_MODULUS_BITS",
	pkcs11.CKA_WRAP_TEMPLATE: "CKA_WRAP_TEMPLATE", pkcs11.CKA_UNWRAP_TEMPLATE: "CKA_UNWRAP_TEMPLATE"}

// digestOf returns Asked.Value. An attribute that an object does not have counts as false or empty.
func digestOf(typ uint64, value []byte) uint64 {
	switch {
	case !slices.ContainsFunc(value, func(b byte) bool { return b != 0 }):
		return 0
	case flagNames[typ] != "":
		return 1
	}
	sum := sha256.Sum256(value)
	return binary.BigEndian.Uint64(sum[:])
}

// asked returns the attributes of a template that are compared.
func (t template) asked(class p11client.Class) (list []p11client.Asked) {
	for _, a := range t {
		if !slices.Contains(keyMaterial, a.number) {
			list = append(list, p11client.Asked{Class: class, Type: a.number, Value: digestOf(a.number, a.data)})
		}
	}
	return list
}

// lacks returns the attributes that were asked for the object's class, and that the object does not have with the asked value.
func (o *object) lacks(asked []p11client.Asked) []p11client.Asked {
	return slices.DeleteFunc(slices.Clone(asked), func(a p11client.Asked) bool {
		value, has := o.attribute(a.Type)
		if !has {
			value = nil
		}
		// Neither value of CKA_COPYABLE fully holds for a token object: clients cannot copy it, but programs on the nodes can.
		partly := a.Type == pkcs11.CKA_COPYABLE && o.onToken()
		return a.Class != o.Class || (a.Value == digestOf(a.Type, value) && !partly)
	})
}

// namesOf describes attributes, such as "CKA_WRAP=true (public key)". It reveals only the values of flags.
func namesOf(asked []p11client.Asked) (names []string) {
	for _, a := range asked {
		name := cmp.Or(valueNames[a.Type], fmt.Sprintf("attribute %#x", a.Type))
		if flag := flagNames[a.Type]; flag != "" {
			name = fmt.Sprintf("%s=%t", flag, a.Value != 0)
		}
		if a.Class == p11client.PublicKey {
			name += " (public key)"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Unmet names the attributes that were asked for, and that the objects of a key on the token do not have.
func Unmet(asked []p11client.Asked, objects []p11client.Object) []string {
	var lacking []p11client.Asked
	for _, o := range objects {
		lacking = append(lacking, newObject(o, handleOf(o)).lacks(asked)...)
	}
	return namesOf(lacking)
}

// AsksNonExtractable reports whether the template of a private or secret key has CKA_EXTRACTABLE=false.
func AsksNonExtractable(asked []p11client.Asked) bool {
	return slices.ContainsFunc(asked, func(a p11client.Asked) bool {
		return a.Type == pkcs11.CKA_EXTRACTABLE && a.Value == 0 && a.Class != p11client.PublicKey
	})
}

// reportUnmet puts what a new object lacks into "keyferry-client status", unless the cluster lists it.
func (c *call) reportUnmet(asked []p11client.Asked, o p11client.Object, handle uint64) {
	lacking := newObject(o, handle).lacks(asked)
	kind := "a key"
	if o.Class == p11client.Certificate {
		kind = "a certificate"
	} else if handle&tokenBit == 0 {
		kind = "a session key"
	}
	if len(lacking) > 0 && o.Details.Unmet == "" {
		c.slot.Differs(kind, strings.Join(namesOf(lacking), ", "))
	}
}

// askedOfCopy returns the attributes that are asked of a copy: those of its template t, and those of the original's template that t does not
// replace.
func (o *object) askedOfCopy(t template) []p11client.Asked {
	left := slices.DeleteFunc(slices.Clone(o.Asked), func(a p11client.Asked) bool {
		_, replaced := t.get(a.Type)
		return replaced || a.Class != o.Class || a.Type == pkcs11.CKA_LABEL || a.Type == pkcs11.CKA_ID // names may have changed since
	})
	return append(left, t.asked(o.Class)...)
}
