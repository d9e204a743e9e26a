package cryptoki

import (
	"bytes"
	"encoding/asn1"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/pubkey"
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

var yes, no = []byte{1}, []byte{0}

func boolean(b bool) []byte {
	if b {
		return yes
	}
	return no
}

var classes = map[p11client.Class][]byte{
	p11client.PrivateKey:  ulongs(pkcs11.CKO_PRIVATE_KEY),
	p11client.PublicKey:   ulongs(pkcs11.CKO_PUBLIC_KEY),
	p11client.Certificate: ulongs(pkcs11.CKO_CERTIFICATE),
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
		return boolean(o.Class == p11client.PrivateKey), true
	case pkcs11.CKA_MODIFIABLE, pkcs11.CKA_DESTROYABLE:
		return yes, true
	case pkcs11.CKA_COPYABLE:
		return boolean(!o.onToken()), true
	case pkcs11.CKA_LABEL:
		return []byte(o.Label), true
	case pkcs11.CKA_ID:
		return o.ID, true
	case pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE:
		return nil, true
	}
	if o.Class == p11client.Certificate {
		return o.certificateAttribute(typ)
	}
	private := o.Class == p11client.PrivateKey
	switch typ {
	case pkcs11.CKA_SUBJECT:
		return o.Subject, true
	case pkcs11.CKA_PUBLIC_KEY_INFO:
		return o.Value, true
	case pkcs11.CKA_KEY_GEN_MECHANISM:
		return ulongs(unavailable), true
	case pkcs11.CKA_DERIVE, pkcs11.CKA_LOCAL:
		return no, true

	case pkcs11.CKA_SIGN:
		return boolean(o.Usage&p11client.UseSign != 0), private
	case pkcs11.CKA_DECRYPT:
		return boolean(o.Usage&p11client.UseDecrypt != 0), private
	case pkcs11.CKA_SENSITIVE:
		return yes, private
	case pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_UNWRAP, pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_WRAP_WITH_TRUSTED, pkcs11.CKA_ALWAYS_AUTHENTICATE:
		return no, private
	case pkcs11.CKA_ALWAYS_SENSITIVE, pkcs11.CKA_NEVER_EXTRACTABLE: // keys are copied between HSMs, and may have come from a file
		return no, private

	case pkcs11.CKA_VERIFY:
		return boolean(o.Usage&p11client.UseSign != 0), !private
	case pkcs11.CKA_ENCRYPT:
		return boolean(o.Usage&p11client.UseDecrypt != 0), !private
	case pkcs11.CKA_WRAP, pkcs11.CKA_VERIFY_RECOVER, pkcs11.CKA_TRUSTED:
		return no, !private
	}
	return o.keyAttribute(typ)
}

func (o *object) certificateAttribute(typ uint64) ([]byte, bool) {
	switch typ {
	case pkcs11.CKA_CERTIFICATE_TYPE:
		return ulongs(pkcs11.CKC_X_509), true
	case pkcs11.CKA_CERTIFICATE_CATEGORY, pkcs11.CKA_JAVA_MIDP_SECURITY_DOMAIN:
		return ulongs(0), true // unspecified
	case pkcs11.CKA_TRUSTED:
		return no, true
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
	for _, a := range c.arguments.template() {
		if value, ok := o.attribute(a.number); ok {
			c.result(value)
			continue
		}
		c.results = append(c.results, field{number: unavailable})
		if o.Class == p11client.PrivateKey && slices.Contains(secretParts, a.number) {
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
