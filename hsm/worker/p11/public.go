package p11

import (
	"crypto/ecdh"
	"encoding/asn1"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// Edwards25519 is CKA_EC_PARAMS of Ed25519 keys: the curve's name as a PrintableString.
var Edwards25519 = append([]byte{0x13, 12}, "edwards25519"...)

// PublicOf gives the SubjectPublicKeyInfo of a public or private key object, nil when it has not all of it.
func PublicOf(o Object) []byte {
	var k *pubkey.Key
	var err error
	params, point := o.Values[pkcs11.CKA_EC_PARAMS], o.Values[pkcs11.CKA_EC_POINT]
	switch kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE); kt {
	case pkcs11.CKK_RSA:
		k, err = pubkey.NewRSA(o.Values[pkcs11.CKA_MODULUS], o.Values[pkcs11.CKA_PUBLIC_EXPONENT])
	case pkcs11.CKK_EC:
		k, err = pubkey.NewEC(params, point)
	case KeyTypeEdwards, KeyTypeMontgomery:
		k, err = pubkey.NewEdwards(params, point)
	case KeyTypeMLDSA:
		k, err = pubkey.NewMLDSA(o.MLDSAType(), o.Values[pkcs11.CKA_VALUE])
	default:
		return nil
	}
	if err != nil {
		return nil
	}
	return k.DER()
}

// PublicKeyFits reports whether a public key can belong to a private key of that type.
func PublicKeyFits(spki []byte, typ, curve string) bool {
	k, err := pubkey.Parse(spki)
	return err == nil && k.Type == typ && (typ != pubkey.EC || k.Curve == curve)
}

// PublicAttributes are the attributes of a public key object that carry its numbers. Where the source has CKA_EC_PARAMS in
// another form than the curve's object identifier, params are those.
func PublicAttributes(spki, params []byte) (keyType uint, attributes []*pkcs11.Attribute, err error) {
	k, err := pubkey.Parse(spki)
	if err != nil {
		return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: "public key: " + err.Error()}
	}
	switch k.Type {
	case pubkey.RSA:
		modulus, exponent := k.Numbers()
		return pkcs11.CKK_RSA, []*pkcs11.Attribute{
			pkcs11.NewAttribute(pkcs11.CKA_MODULUS, modulus), pkcs11.NewAttribute(pkcs11.CKA_PUBLIC_EXPONENT, exponent),
		}, nil
	case pubkey.EC:
		if params == nil {
			params = pubkey.Params(k.Curve)
		}
		return pkcs11.CKK_EC, ecAttributes(params, k.Point()), nil
	case pubkey.Ed25519:
		if params == nil {
			params = Edwards25519
		}
		return KeyTypeEdwards, ecAttributes(params, k.Point()), nil
	case pubkey.MLDSA44, pubkey.MLDSA65, pubkey.MLDSA87:
		return KeyTypeMLDSA, []*pkcs11.Attribute{ParameterSet(k.Type), Attr(pkcs11.CKA_VALUE, k.Point())}, nil
	}
	return 0, nil, &hsm.Error{Code: hsm.Unsupported, Detail: "public keys of the type " + k.Type}
}

func ecAttributes(params, point []byte) []*pkcs11.Attribute {
	der, _ := asn1.Marshal(point) // a byte slice always marshals
	return []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_PARAMS, params), pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, der)}
}

// CheckP521 checks a point of an ephemeral or transport key before a module sees it.
func CheckP521(b []byte) error {
	if _, err := ecdh.P521().NewPublicKey(b); err != nil {
		return &hsm.Error{Code: hsm.BadInput, Detail: "not a point on P-521"}
	}
	return nil
}
