// This file generates keys from templates, for applications as well as for tests and transfers.

package tokens

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// SecretKinds are the secret keys that users can choose.
var SecretKinds = []hsm.KeySpec{
	{Type: hsm.AES, Bits: 128}, {Type: hsm.AES, Bits: 192}, {Type: hsm.AES, Bits: 256},
	{Type: hsm.Generic, Bits: 256}, {Type: hsm.Generic, Bits: 384}, {Type: hsm.Generic, Bits: 512},
}

var SecretGenerators = map[string]uint{hsm.AES: pkcs11.CKM_AES_KEY_GEN, hsm.Generic: pkcs11.CKM_GENERIC_SECRET_KEY_GEN}

// generateSecret adds size and usages to a template, and creates the key. The caller holds Worker.Lock.
func (w *Worker) generateSecret(s pkcs11.SessionHandle, spec hsm.KeySpec, template p11.Attributes) (pkcs11.ObjectHandle, error) {
	if !slices.ContainsFunc(SecretKinds, func(k hsm.KeySpec) bool { return k.Kind() == spec.Kind() }) {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "AES keys have 128, 192 or 256 bits, and generic secrets 256, 384 or 512"}
	}
	if w.Profile.Terse && spec.Type == hsm.Generic {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "it has no generic secrets, and does not tell the type of its HMAC keys (CKA_KEY_TYPE)",
			Advice: "Create HMAC keys in a slot on another HSM"}
	}
	template = slices.Concat(template, p11.Attributes{p11.Attr(pkcs11.CKA_VALUE_LEN, spec.Bits/8)}, p11.UsageOf(pkcs11.CKO_SECRET_KEY, spec.Usage))
	return w.Lib.GenerateKey(s, p11.Mechanism(SecretGenerators[spec.Type], nil), template)
}

// GenerateIn makes a key, on the token or in the session, and its public key object where it has one.
// The caller holds the lock.
func (w *Worker) GenerateIn(s pkcs11.SessionHandle, spec hsm.KeySpec, token bool, more ...*pkcs11.Attribute) (public, key pkcs11.ObjectHandle, err error) {
	if w.Profile.Creation != hsm.ByTemplate { // such a module may ignore what it is told, and overwrite a key or keep one for good
		return 0, 0, &hsm.Error{Code: hsm.Unsupported, Detail: "it creates keys only in its own way"}
	}
	common := p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, token)}
	if len(spec.ID) > 0 { // some modules read the first byte of an empty one
		common = append(common, p11.Attr(pkcs11.CKA_ID, spec.ID))
	}
	if spec.Label != "" {
		common = append(common, p11.Attr(pkcs11.CKA_LABEL, spec.Label))
	}
	private := append(p11.Attributes{p11.Attr(pkcs11.CKA_PRIVATE, true), p11.Attr(pkcs11.CKA_SENSITIVE, true),
		p11.Attr(pkcs11.CKA_EXTRACTABLE, spec.Extractable)}, common...)
	if spec.Secret() {
		key, err = w.generateSecret(s, spec, private)
		return 0, key, err
	}
	if len(spec.Subject) > 0 {
		private = append(private, p11.Attr(pkcs11.CKA_SUBJECT, spec.Subject))
	}
	generator, shape, err := ShapeOf(spec)
	if err != nil {
		return 0, 0, err
	}
	if w.Profile.RSADecrypts && spec.Type == pubkey.RSA {
		spec.Usage |= hsm.UseDecrypt
	}
	if w.Profile.Terse && spec.Usage&(hsm.UseSign|hsm.UseDecrypt) != 0 { // reading back would find a key that can only unwrap, but after minutes
		spec.Usage &^= hsm.UseUnwrap
	}
	if !w.Profile.SharedUsages {
		common = append(common, p11.UsageOf(pkcs11.CKO_PUBLIC_KEY, PublicUsageFor(spec.Usage))...)
	}
	if len(spec.PublicSubject) > 0 {
		common = append(common, p11.Attr(pkcs11.CKA_SUBJECT, spec.PublicSubject))
	}
	private = slices.Concat(private, p11.UsageOf(pkcs11.CKO_PRIVATE_KEY, spec.Usage), more)
	public, key, err = w.Lib.GenerateKeyPair(s, p11.Mechanism(generator, nil), append(shape, common...), private)
	if spec.Type == pubkey.Ed25519 && (p11.IsPermanent(err) || p11.Returned(err, pkcs11.CKR_CURVE_NOT_SUPPORTED, pkcs11.CKR_DOMAIN_PARAMS_INVALID)) {
		return w.Lib.GenerateKeyPair(s, p11.Mechanism(generator, nil), append(common, p11.Attr(pkcs11.CKA_EC_PARAMS, EdwardsOID)), private)
	}
	if spec.Type == pubkey.EC && (p11.Returned(err, pkcs11.CKR_CURVE_NOT_SUPPORTED, pkcs11.CKR_DOMAIN_PARAMS_INVALID)) {
		rv := p11.ReturnValue(err)
		return 0, 0, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("the HSM does not have the curve %s: %s", spec.Curve, p11.NameOf(rv)), RV: uint(rv)}
	}
	return public, key, err
}

// EdwardsOID is CKA_EC_PARAMS of Ed25519 keys for modules that refuse the curve's name. PKCS#11 allows both.
var EdwardsOID = []byte{0x06, 0x03, 0x2b, 0x65, 0x70}

// ShapeOf returns the mechanism that creates a kind of key pair, and what the template of the public key has to say.
func ShapeOf(spec hsm.KeySpec) (generator uint, shape p11.Attributes, err error) {
	switch {
	case spec.Type == pubkey.RSA:
		if spec.Bits < 2048 || spec.Bits > 8192 {
			return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: "RSA keys have 2048 to 8192 bits"}
		}
		return pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, p11.Attributes{p11.Attr(pkcs11.CKA_MODULUS_BITS, spec.Bits),
			p11.Attr(pkcs11.CKA_PUBLIC_EXPONENT, []byte{1, 0, 1})}, nil
	case spec.Type == pubkey.EC:
		params := pubkey.Params(spec.Curve)
		if params == nil {
			return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: "EC keys are on " + strings.Join(pubkey.Curves(), ", ")}
		}
		return pkcs11.CKM_EC_KEY_PAIR_GEN, p11.Attributes{p11.Attr(pkcs11.CKA_EC_PARAMS, params)}, nil
	case spec.Type == pubkey.Ed25519:
		return p11.MechEdwardsGen, p11.Attributes{p11.Attr(pkcs11.CKA_EC_PARAMS, p11.Edwards25519)}, nil
	case pubkey.IsMLDSA(spec.Type):
		return p11.MechMLDSAGen, p11.Attributes{p11.ParameterSet(spec.Type)}, nil
	}
	return 0, nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("no keys of type %q are made", spec.Type)}
}

// PublicUsageFor is what a public key may do, given what its private key may.
func PublicUsageFor(u hsm.Usage) hsm.Usage {
	var m hsm.Usage
	for _, pair := range [][2]hsm.Usage{{hsm.UseSign, hsm.UseVerify}, {hsm.UseDecrypt, hsm.UseEncrypt}, {hsm.UseUnwrap, hsm.UseWrap}} {
		if u&pair[0] != 0 {
			m |= pair[1]
		}
	}
	return m
}
