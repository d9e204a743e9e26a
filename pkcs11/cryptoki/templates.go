// This file checks the templates of new objects. A restriction that would not hold is refused, unless programs commonly ask for it,
// as for CKA_EXTRACTABLE=false. Whatever an object then lacks is listed: see unmet.go.

package cryptoki

import (
	"bytes"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A restriction is a value of an attribute that no object of a client can get.
type restriction struct {
	attribute uint64
	value     bool // for an attribute that is not a CK_BBOOL, true means any value but zero
	reason    string
}

var restrictions = []restriction{
	{pkcs11.CKA_MODIFIABLE, false, "CKA_MODIFIABLE=false: set it with C_CopyObject once a key pair is on the token"},
	{pkcs11.CKA_DESTROYABLE, false, "CKA_DESTROYABLE=false: withhold the right \"delete\" from the client instead"},
	{pkcs11.CKA_ALWAYS_AUTHENTICATE, true, "CKA_ALWAYS_AUTHENTICATE: nodes cannot use such keys"},
	{pkcs11.CKA_ALLOWED_MECHANISMS, true, "CKA_ALLOWED_MECHANISMS: create such a key on a node, with the HSM's own module"},
	{pkcs11.CKA_TRUSTED, true, "CKA_TRUSTED: only the security officer of an HSM can set it"},
	{pkcs11.CKA_CERTIFICATE_CATEGORY, true, "CKA_CERTIFICATE_CATEGORY: nodes do not copy it"},
	{pkcs11.CKA_START_DATE, true, "CKA_START_DATE: leave it out"},
	{pkcs11.CKA_END_DATE, true, "CKA_END_DATE: leave it out"},
}

// checkRestrictions refuses a template for an object on the nodes that restricts it in a way that would not hold.
func (c *call) checkRestrictions(t template, class p11client.Class) error {
	for _, r := range restrictions {
		if t.flag(r.attribute, !r.value) == r.value {
			return refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "clients cannot create objects with %s", r.reason)
		}
	}
	if t.flag(pkcs11.CKA_WRAP_WITH_TRUSTED, false) {
		if a := c.slot.Abilities(c.ctx); class != p11client.PrivateKey || a == nil || !a.Domain {
			return refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "only private keys in a slot with a key domain have CKA_WRAP_WITH_TRUSTED")
		}
	}
	return nil
}

// acceptedAttributes are the other attributes that a template for a new key may have.
var acceptedAttributes = []uint64{pkcs11.CKA_TOKEN, pkcs11.CKA_PRIVATE, pkcs11.CKA_LABEL, pkcs11.CKA_ID, pkcs11.CKA_SUBJECT,
	pkcs11.CKA_SENSITIVE, pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_WRAP_WITH_TRUSTED, pkcs11.CKA_COPYABLE, pkcs11.CKA_WRAP_TEMPLATE, pkcs11.CKA_UNWRAP_TEMPLATE,
	pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_VERIFY_RECOVER, pkcs11.CKA_MODULUS_BITS, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_VALUE_LEN, ckaParameterSet}

// checkTemplate refuses a template for a new key that the key would not match.
func (c *call) checkTemplate(t template, class p11client.Class, keyType uint64) error {
	for _, a := range t {
		_, isUsage := usageAttributes[a.number]
		switch {
		case a.number == pkcs11.CKA_CLASS:
			if !bytes.Equal(a.data, classes[class]) {
				return refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "CKA_CLASS does not fit the new key")
			}
		case a.number == pkcs11.CKA_KEY_TYPE:
			if typ := t.number(a.number); typ != keyType {
				return refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "the mechanism creates keys with CKA_KEY_TYPE %#x, not %#x", keyType, typ)
			}
		case a.number == pkcs11.CKA_PUBLIC_EXPONENT:
			if !bytes.Equal(bytes.Trim(a.data, "\x00"), []byte{1, 0, 1}) { // some programs pass a CK_ULONG
				return refusal(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, "new RSA keys have the public exponent 65537")
			}
		case !isUsage && !slices.Contains(acceptedAttributes, a.number) &&
			!slices.ContainsFunc(restrictions, func(r restriction) bool { return r.attribute == a.number }):
			return refusal(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, "clients cannot create keys with attribute %#x", a.number)
		}
	}

	return c.checkRestrictions(t, class)
}

// usageOfPair returns what a new pair may do. Both halves have the same usages, so a template that forbids one decides for both.
func usageOfPair(public, private template, typ string) (u p11client.Usage, err error) {
	for _, use := range []struct {
		usage           p11client.Usage
		private, public uint64
		possible        bool
	}{{p11client.UseSign, pkcs11.CKA_SIGN, pkcs11.CKA_VERIFY, true}, {p11client.UseDecrypt, pkcs11.CKA_DECRYPT, pkcs11.CKA_ENCRYPT, typ == pubkey.RSA}} {
		switch {
		case !use.possible || !private.flag(use.private, true):
		case public.flag(use.public, true):
			u |= use.usage
		case private.flag(use.private, false):
			return 0, refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "a public key must verify or encrypt if its private key signs or decrypts")
		}
	}

	if typ == pubkey.EC && private.flag(pkcs11.CKA_DERIVE, false) {
		u |= p11client.UseDerive
	}
	if u == 0 {
		return 0, refusal(pkcs11.CKR_TEMPLATE_INCONSISTENT, "clients could not use this key: it must sign, decrypt (RSA) or derive (EC)")
	}
	return u, nil
}
