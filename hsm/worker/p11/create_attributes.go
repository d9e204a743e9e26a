// This file has the table that says how much each attribute of a new object matters. Modules refuse or ignore attributes, and the
// table decides whether the worker does without one, sets it afterwards, or gives up. The answer depends on the object, which an
// intent describes (create_intent.go). create_negotiate.go and create_readback.go apply the table.

package p11

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An importance says what the worker does when a module refuses an attribute.
type importance int

const (
	optional    importance = iota // it goes on without the attribute
	correctable                   // it creates the object without the attribute, and sets that afterwards
	essential                     // it gives up
)

// A need says how much an attribute matters in one situation, and why.
type need struct {
	when       func(i Intent, a *pkcs11.Attribute) bool
	importance importance
	protects   bool   // without it, a key could be taken, misused or lost
	why        string // is shown to users, unless the attribute is optional
}

// An attributeRule is a row of attributeTable: all that is known about one attribute.
type attributeRule struct {
	attribute uint
	name      string
	readBack  bool   // read it from each new object, because modules also ignore what they accept
	needs     []need // the first one that applies counts
}

// attributeTable has each attribute that the worker puts into the template of a new object.
var attributeTable = []attributeRule{
	// What the object is. These are never read back: a key proves them by a signature or MAC, and CKA_VALUE must not reach the journal.
	{pkcs11.CKA_CLASS, "CKA_CLASS", false, describesObject},
	{pkcs11.CKA_KEY_TYPE, "CKA_KEY_TYPE", false, describesObject},
	{pkcs11.CKA_CERTIFICATE_TYPE, "CKA_CERTIFICATE_TYPE", false, describesObject},
	{pkcs11.CKA_VALUE, "CKA_VALUE", false, describesObject},
	{pkcs11.CKA_VALUE_LEN, "CKA_VALUE_LEN", false, describesObject},
	{pkcs11.CKA_MODULUS, "CKA_MODULUS", false, describesObject},
	{pkcs11.CKA_MODULUS_BITS, "CKA_MODULUS_BITS", false, describesObject},
	{pkcs11.CKA_PUBLIC_EXPONENT, "CKA_PUBLIC_EXPONENT", false, describesObject},
	{pkcs11.CKA_EC_PARAMS, "CKA_EC_PARAMS", false, describesObject},
	{pkcs11.CKA_EC_POINT, "CKA_EC_POINT", false, describesObject},
	{AttrParameterSet, "CKA_PARAMETER_SET", false, describesObject},
	{AttrKMSAlgorithm, "CKA_KMS_ALGORITHM", false, describesObject},

	// Where the object is, and how programs find it.
	{pkcs11.CKA_TOKEN, "CKA_TOKEN", true, []need{
		{always, essential, false, "it decides whether the object outlives its session"},
	}},
	{pkcs11.CKA_ID, "CKA_ID", true, []need{
		{ofNodeKey, correctable, true, "only by it does a node tell its own keys from those of other programs, which it must never use or destroy"},
		{always, correctable, false, "programs find the object by it"},
	}},
	{pkcs11.CKA_LABEL, "CKA_LABEL", true, []need{
		{always, correctable, false, "people and programs find the object by it"},
	}},
	{pkcs11.CKA_APPLICATION, "CKA_APPLICATION", false, namesData},
	{pkcs11.CKA_OBJECT_ID, "CKA_OBJECT_ID", false, namesData},
	{pkcs11.CKA_SUBJECT, "CKA_SUBJECT", true, []need{
		{ofCertificate, essential, false, "programs build chains of certificates by it"},
		{always, optional, false, "the key works without it"},
	}},
	{pkcs11.CKA_ISSUER, "CKA_ISSUER", false, repeatsCertificate},
	{pkcs11.CKA_SERIAL_NUMBER, "CKA_SERIAL_NUMBER", false, repeatsCertificate},
	{pkcs11.CKA_START_DATE, "CKA_START_DATE", true, onlyInforms},
	{pkcs11.CKA_END_DATE, "CKA_END_DATE", true, onlyInforms},

	// Who can use, read or extract a key.
	{pkcs11.CKA_PRIVATE, "CKA_PRIVATE", true, []need{
		{isOff, optional, false, "the object then only needs a login"},
		{ofAuxiliaryKey, optional, false, "no other program sees a session object"},
		{always, essential, true, "without it, the key could be used without a login"},
	}},
	{pkcs11.CKA_SENSITIVE, "CKA_SENSITIVE", true, []need{
		{isOff, optional, false, "a value that cannot be read is noticed when it is needed"},
		{always, essential, true, "without it, the key could be read"},
	}},
	{pkcs11.CKA_EXTRACTABLE, "CKA_EXTRACTABLE", true, []need{
		{isOff, essential, true, "without it, the key could be taken from the HSM"},
		{always, correctable, true, "a key that cannot leave is in no backup, and is lost with its HSM"},
	}},
	{pkcs11.CKA_WRAP_WITH_TRUSTED, "CKA_WRAP_WITH_TRUSTED", true, []need{
		{always, essential, true, "without it, the key could be taken out of its key domain"},
	}},
	{pkcs11.CKA_TRUSTED, "CKA_TRUSTED", false, []need{
		{always, essential, true, "only a trusted key can wrap the keys of a key domain"},
	}},
	{pkcs11.CKA_UNWRAP_TEMPLATE, "CKA_UNWRAP_TEMPLATE", false, []need{
		{ofOrdinaryPackageKey, optional, false, "only the worker has the package key, and each key that it unwraps is read back"},
		{always, essential, true, "without it, a protected key could be unwrapped as a readable one"},
	}},

	// What may be done with a key.
	{pkcs11.CKA_SIGN, "CKA_SIGN", true, isUsage},
	{pkcs11.CKA_VERIFY, "CKA_VERIFY", true, isUsage},
	{pkcs11.CKA_ENCRYPT, "CKA_ENCRYPT", true, isUsage},
	{pkcs11.CKA_DECRYPT, "CKA_DECRYPT", true, isUsage},
	{pkcs11.CKA_WRAP, "CKA_WRAP", true, isUsage},
	{pkcs11.CKA_UNWRAP, "CKA_UNWRAP", true, isUsage},
	{pkcs11.CKA_DERIVE, "CKA_DERIVE", true, isUsage},
	{pkcs11.CKA_SIGN_RECOVER, "CKA_SIGN_RECOVER", true, isRareUsage},
	{pkcs11.CKA_VERIFY_RECOVER, "CKA_VERIFY_RECOVER", true, isRareUsage},
	{pkcs11.CKA_ALLOWED_MECHANISMS, "CKA_ALLOWED_MECHANISMS", true, []need{
		{always, essential, true, "without it, the key would allow more mechanisms than it should"},
	}},
	{pkcs11.CKA_COPYABLE, "CKA_COPYABLE", true, isRestriction},
	{pkcs11.CKA_MODIFIABLE, "CKA_MODIFIABLE", true, isRestriction},
	{pkcs11.CKA_DESTROYABLE, "CKA_DESTROYABLE", true, isRestriction},
}

// The needs that several attributes share.
var (
	describesObject    = []need{{always, essential, false, "it says what the object is"}}
	namesData          = []need{{always, essential, false, "programs find the data by it"}}
	repeatsCertificate = []need{{always, optional, false, "the certificate itself has it"}}
	onlyInforms        = []need{{always, optional, false, "PKCS#11 gives it no effect"}}
	isRareUsage        = []need{{always, optional, false, "few modules have signatures with recovery"}}

	isUsage = []need{
		{ofPublicKey, optional, false, "anybody can create a public key with other usages"},
		{hasNoEffect, optional, false, "it changes nothing for a key of this kind"},
		{isOn, essential, false, "without it, the key could not do its job"},
		{ofAuxiliaryKey, optional, false, "no other program sees a session object"},
		{originalHasUsage, optional, false, "the key for which this object stands may do that anyway"},
		{letsTransportKeySign, optional, false, "a signature reveals nothing that an EC key derives"},
		{always, correctable, true, "without it, the key could do more than it should"},
	}
	isRestriction = []need{
		{ofPublicKey, optional, false, "the public key can be created again"},
		{always, essential, true, "without it, the key could be copied, changed or destroyed against its owner's will"},
	}
)

// vendorAttributeNeed applies to attributes that are not in the table: the vendor-defined ones that an hsm.Profile names.
var vendorAttributeNeed = need{always, essential, false, "the module is known to require it"}

func always(Intent, *pkcs11.Attribute) bool    { return true }
func isOn(_ Intent, a *pkcs11.Attribute) bool  { return isTrue(a.Value) }
func isOff(_ Intent, a *pkcs11.Attribute) bool { return !isTrue(a.Value) }

func ofCertificate(i Intent, _ *pkcs11.Attribute) bool { return i.class() == pkcs11.CKO_CERTIFICATE }
func ofPublicKey(i Intent, _ *pkcs11.Attribute) bool   { return i.class() == pkcs11.CKO_PUBLIC_KEY }

func ofAuxiliaryKey(i Intent, _ *pkcs11.Attribute) bool       { return i.auxiliary }
func ofOrdinaryPackageKey(i Intent, _ *pkcs11.Attribute) bool { return i.ordinaryPackageKey }

// hasNoEffect is true of a usage that a private key of this type cannot have, such as CKA_DECRYPT for an EC key. Many programs set
// all usages.
func hasNoEffect(i Intent, a *pkcs11.Attribute) bool {
	if i.class() != pkcs11.CKO_PRIVATE_KEY || a.Type == pkcs11.CKA_SIGN {
		return false
	}

	may := func(t uint) bool { return isTrue(ValueIn(i.Want, t)) }
	switch {
	case i.keyType() != pkcs11.CKK_RSA:
		return a.Type != pkcs11.CKA_DERIVE || i.keyType() != pkcs11.CKK_EC
	case a.Type == pkcs11.CKA_UNWRAP:
		// Decryption includes unwrapping, and a YubiHSM has this usage only for keys that do nothing else.
		return may(pkcs11.CKA_DECRYPT) || (may(pkcs11.CKA_UNWRAP) && may(pkcs11.CKA_SIGN))
	}
	return a.Type == pkcs11.CKA_DERIVE
}

// originalHasUsage is true of a temporary copy of a key, if the key itself has this usage.
func originalHasUsage(i Intent, a *pkcs11.Attribute) bool {
	return isTrue(ValueIn(UsageOf(i.class(), i.originalUsage), a.Type))
}

// ofNodeKey is true of a key pair that this Keyferry node generates for its own use, such as a transport key.
func ofNodeKey(i Intent, _ *pkcs11.Attribute) bool {
	return i.call == CallGeneratePair && IsOwnID(ValueIn(i.Want, pkcs11.CKA_ID))
}

func letsTransportKeySign(i Intent, a *pkcs11.Attribute) bool {
	return ofNodeKey(i, a) && i.keyType() == pkcs11.CKK_EC && a.Type == pkcs11.CKA_SIGN
}

// ruleFor returns the row of an attribute.
func ruleFor(attribute uint) attributeRule {
	for _, rule := range attributeTable {
		if rule.attribute == attribute {
			return rule
		}
	}
	return attributeRule{attribute: attribute, name: fmt.Sprintf("the attribute 0x%X", attribute), needs: []need{vendorAttributeNeed}}
}

func AttributeName(attribute uint) string { return ruleFor(attribute).name }

// need returns what the table says about an attribute of the object.
func (i Intent) need(a *pkcs11.Attribute) need {
	needs := ruleFor(a.Type).needs
	return needs[slices.IndexFunc(needs, func(n need) bool { return n.when(i, a) })]
}

func (i Intent) importance(a *pkcs11.Attribute) importance { return i.need(a).importance }

// reason says why Keyferry does not go on without an attribute, as a sentence without its full stop.
func (i Intent) reason(a *pkcs11.Attribute) string {
	n := i.need(a)
	if n.protects {
		return AttributeName(a.Type) + " protects the key: " + n.why
	}
	return AttributeName(a.Type) + " is essential: " + n.why
}

// mismatch returns the error for an attribute that a new object lacks, and that cannot be corrected.
func (i Intent) mismatch(a *pkcs11.Attribute) error {
	e := &hsm.Error{Code: hsm.Unsupported, Call: i.call, Attribute: i.reason(a),
		Detail: fmt.Sprintf("in %s, it does not give the object the intended %s, and does not let that be changed", i.call, AttributeName(a.Type))}
	if a.Type == pkcs11.CKA_ALLOWED_MECHANISMS {
		e.Advice = "Use an HSM that keeps this restriction, or the HSM's own tools"
	}
	return e
}
