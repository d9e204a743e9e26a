// This file reads templates, and defines the attributes that programs can read from each object.

package cryptoki

import (
	"bytes"
	"encoding/asn1"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Numbers of PKCS#11 3.0 and 3.2.
const (
	ckkEdwards      = 0x40
	ckkMontgomery   = 0x41
	ckkMLDSA        = 0x4A
	ckaParameterSet = 0x61D // for ML-DSA, an index into pubkey.MLDSATypes, starting at 1
	ckmMLDSAGen     = 0x1C
	ckmMLDSA        = 0x1D
	ckmEdwardsGen   = 0x1055
	ckmEdDSA        = 0x1057
)

// A template is a list of attributes: each field has the type and the value.
type template []field

func (t template) get(typ uint64) ([]byte, bool) {
	for _, a := range t {
		if a.number == typ {
			return a.data, true
		}
	}
	return nil, false
}

// bytes returns a copy of a value, which outlives the request.
func (t template) bytes(typ uint64, otherwise []byte) []byte {
	if v, ok := t.get(typ); ok {
		return bytes.Clone(v)
	}
	return otherwise
}

func (t template) label(otherwise string) string {
	return string(t.bytes(pkcs11.CKA_LABEL, []byte(otherwise)))
}

func (t template) flag(typ uint64, otherwise bool) bool {
	if v, ok := t.get(typ); ok {
		return slices.ContainsFunc(v, func(b byte) bool { return b != 0 })
	}
	return otherwise
}

// number returns unavailable for an attribute that is missing or not a CK_ULONG.
func (t template) number(typ uint64) uint64 {
	if v, _ := t.get(typ); len(v) == word {
		return native.Uint64(v)
	}
	return unavailable
}

var ckTrue, ckFalse = []byte{1}, []byte{0}

func boolean(b bool) []byte {
	if b {
		return ckTrue
	}
	return ckFalse
}

var classes = map[p11client.Class][]byte{
	p11client.PrivateKey:  ulongs(pkcs11.CKO_PRIVATE_KEY),
	p11client.PublicKey:   ulongs(pkcs11.CKO_PUBLIC_KEY),
	p11client.Certificate: ulongs(pkcs11.CKO_CERTIFICATE),
	p11client.SecretKey:   ulongs(pkcs11.CKO_SECRET_KEY),
}

func keyType(k *pubkey.Key) uint64 {
	switch k.Type {
	case pubkey.RSA:
		return pkcs11.CKK_RSA
	case pubkey.EC:
		return pkcs11.CKK_EC
	case pubkey.Ed25519:
		return ckkEdwards
	case pubkey.X25519:
		return ckkMontgomery
	}
	return ckkMLDSA
}

// attribute returns the value of an attribute. It and the functions that it calls define everything that programs can read.
func (o *object) attribute(typ uint64) ([]byte, bool) {
	switch typ {
	case pkcs11.CKA_CLASS:
		return classes[o.Class], true
	case pkcs11.CKA_TOKEN:
		return boolean(o.onToken()), true
	case pkcs11.CKA_PRIVATE:
		return boolean(o.Class.Hidden()), true
	case pkcs11.CKA_MODIFIABLE:
		return boolean(!o.Details.Fixed), true
	case pkcs11.CKA_DESTROYABLE:
		return boolean(!o.Details.Lasting), true
	case pkcs11.CKA_COPYABLE:
		return boolean(!o.onToken()), true
	case pkcs11.CKA_LABEL:
		return []byte(o.Label), true
	case pkcs11.CKA_ID:
		return o.ID, true
	case pkcs11.CKA_START_DATE:
		return []byte(o.Details.Start), true
	case pkcs11.CKA_END_DATE:
		return []byte(o.Details.End), true
	}

	if o.Class == p11client.Certificate {
		return o.certificateAttribute(typ)
	}
	if usage, isUsage := usageAttributes[typ]; isUsage {
		return o.usageAttribute(typ, usage)
	}
	return o.attributeOfAnyKey(typ)
}

// attributeOfAnyKey returns the attributes of a public, private or secret key, other than its usages and those that all objects have.
func (o *object) attributeOfAnyKey(typ uint64) ([]byte, bool) {
	hidden := o.Class.Hidden()
	private := o.Class == p11client.PrivateKey
	switch typ {
	case pkcs11.CKA_SUBJECT:
		return o.Subject, o.Class != p11client.SecretKey
	case pkcs11.CKA_PUBLIC_KEY_INFO:
		return o.Value, o.Class != p11client.SecretKey
	case pkcs11.CKA_KEY_GEN_MECHANISM:
		return ulongs(unavailable), true
	case pkcs11.CKA_LOCAL:
		return ckFalse, true
	case pkcs11.CKA_ALLOWED_MECHANISMS:
		var list []byte
		for _, m := range o.Mechanisms {
			list = appendWords(list, uint64(m))
		}
		return list, true

	case pkcs11.CKA_SENSITIVE: // no node reveals a key, whatever its HSM would allow
		return boolean(!o.readable()), hidden
	case pkcs11.CKA_EXTRACTABLE:
		return boolean(o.Details.Extractable), hidden
	case pkcs11.CKA_WRAP_WITH_TRUSTED:
		return boolean(o.Details.WrapTrusted), hidden
	case pkcs11.CKA_ALWAYS_AUTHENTICATE:
		return boolean(o.Details.AlwaysAuth), private
	case pkcs11.CKA_ALWAYS_SENSITIVE, pkcs11.CKA_NEVER_EXTRACTABLE: // keys are copied between HSMs, and may have come from a file
		return ckFalse, hidden
	case pkcs11.CKA_SIGN_RECOVER:
		return ckFalse, private
	case pkcs11.CKA_VERIFY_RECOVER:
		return ckFalse, !hidden
	case pkcs11.CKA_TRUSTED:
		return ckFalse, !private
	}

	switch {
	case o.Class != p11client.SecretKey:
		return o.keyAttribute(typ)
	case typ == pkcs11.CKA_VALUE && o.readable():
		return o.Value, true
	case typ == pkcs11.CKA_KEY_TYPE:
		return ulongs(secretTypes[o.Details.Type]), true
	}

	return ulongs(uint64(o.Details.Bits / 8)), typ == pkcs11.CKA_VALUE_LEN
}

var usageAttributes = map[uint64]p11client.Usage{pkcs11.CKA_SIGN: p11client.UseSign, pkcs11.CKA_VERIFY: p11client.UseVerify,
	pkcs11.CKA_DECRYPT: p11client.UseDecrypt, pkcs11.CKA_ENCRYPT: p11client.UseEncrypt,
	pkcs11.CKA_UNWRAP: p11client.UseUnwrap, pkcs11.CKA_WRAP: p11client.UseWrap, pkcs11.CKA_DERIVE: p11client.UseDerive}

// ofPrivateHalf maps the usages of a public key to those that its Object has: the ones of the private key.
var ofPrivateHalf = map[uint64]p11client.Usage{pkcs11.CKA_VERIFY: p11client.UseSign, pkcs11.CKA_ENCRYPT: p11client.UseDecrypt,
	pkcs11.CKA_WRAP: p11client.UseUnwrap}

// usageAttribute returns the value of a usage flag such as CKA_SIGN, and whether the object has that attribute. A secret key has all of
// them, and every key has CKA_DERIVE. Otherwise a public key has those in ofPrivateHalf, and a private key has the rest.
func (o *object) usageAttribute(typ uint64, usage p11client.Usage) ([]byte, bool) {
	counterpart, public := ofPrivateHalf[typ]
	if o.Class == p11client.PublicKey && public {
		usage = counterpart
	}
	return boolean(o.Usage&usage != 0), o.Class == p11client.SecretKey || typ == pkcs11.CKA_DERIVE || public == (o.Class == p11client.PublicKey)
}

func (o *object) certificateAttribute(typ uint64) ([]byte, bool) {
	switch typ {
	case pkcs11.CKA_CERTIFICATE_TYPE:
		return ulongs(pkcs11.CKC_X_509), true
	case pkcs11.CKA_CERTIFICATE_CATEGORY, pkcs11.CKA_JAVA_MIDP_SECURITY_DOMAIN:
		return ulongs(0), true // unspecified
	case pkcs11.CKA_TRUSTED:
		return ckFalse, true
	case pkcs11.CKA_VALUE:
		return o.Value, true
	case pkcs11.CKA_SUBJECT:
		return o.names().Subject, true
	case pkcs11.CKA_ISSUER:
		return o.names().Issuer, true
	case pkcs11.CKA_SERIAL_NUMBER:
		return o.names().Serial, true
	}

	return nil, false
}

// Curves of RFC 8410 in CKA_EC_PARAMS.
var edwardsParams = map[string][]byte{pubkey.Ed25519: {6, 3, 43, 101, 112}, pubkey.X25519: {6, 3, 43, 101, 110}}

// keyAttribute returns the public parts of a key. A private key has them too, since it may have no public key object.
func (o *object) keyAttribute(typ uint64) ([]byte, bool) {
	k := o.key()
	switch {
	case k == nil:
	case typ == pkcs11.CKA_KEY_TYPE:
		return ulongs(keyType(k)), true
	case k.Type == pubkey.RSA:
		modulus, exponent := k.Numbers()
		switch typ {
		case pkcs11.CKA_MODULUS:
			return modulus, true
		case pkcs11.CKA_PUBLIC_EXPONENT:
			return exponent, true
		case pkcs11.CKA_MODULUS_BITS:
			return ulongs(uint64(k.Bits)), true
		}
	case pubkey.IsMLDSA(k.Type):
		if typ == ckaParameterSet {
			return ulongs(uint64(slices.Index(pubkey.MLDSATypes(), k.Type) + 1)), true
		}
		return k.Point(), typ == pkcs11.CKA_VALUE && o.Class == p11client.PublicKey
	case typ == pkcs11.CKA_EC_PARAMS && k.Type == pubkey.EC:
		return pubkey.Params(k.Curve), true
	case typ == pkcs11.CKA_EC_PARAMS:
		return edwardsParams[k.Type], true
	case typ == pkcs11.CKA_EC_POINT:
		point, _ := asn1.Marshal(k.Point()) // bytes always marshal
		return point, true
	}

	return nil, false
}

var secretParts = []uint64{pkcs11.CKA_VALUE, pkcs11.CKA_PRIVATE_EXPONENT, pkcs11.CKA_PRIME_1, pkcs11.CKA_PRIME_2,
	pkcs11.CKA_EXPONENT_1, pkcs11.CKA_EXPONENT_2, pkcs11.CKA_COEFFICIENT}

func (o *object) has(a field) bool {
	value, ok := o.attribute(a.number)
	return ok && bytes.Equal(value, a.data)
}

func (o *object) matches(t template) bool {
	return !slices.ContainsFunc(t, func(a field) bool { return !o.has(a) })
}

// attributes returns all values. The module fits them into the program's buffers.
func (c *call) attributes() error {
	o, err := c.object(c.arguments.next().number, pkcs11.CKR_OBJECT_HANDLE_INVALID)
	if err != nil {
		return err
	}

	asked := c.arguments.template()
	if err := c.checkDiskLocker(o, asked); err != nil {
		return err
	}

	for _, a := range asked {
		if value, ok := o.attribute(a.number); ok {
			c.result(value)
			continue
		}
		c.results = append(c.results, field{number: unavailable})
		if o.Class.Hidden() && slices.Contains(secretParts, a.number) {
			err = status(pkcs11.CKR_ATTRIBUTE_SENSITIVE)
		} else if err == nil {
			err = status(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID)
		}
	}

	return err
}

func (c *call) objectSize() error {
	_, err := c.object(c.arguments.next().number, pkcs11.CKR_OBJECT_HANDLE_INVALID)
	if err == nil {
		c.result(ulongs(unavailable))
	}
	return err
}
