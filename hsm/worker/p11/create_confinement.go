// This file says whether a package key needs CKA_UNWRAP_TEMPLATE, which confines what it may unwrap, and whether a token has refused
// that attribute. transfer/import_confinement.go acts on it.

package p11

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// MayOmitConfinement reports whether attributeTable lets a package key do without CKA_UNWRAP_TEMPLATE. domain is the key domain of
// the token, or empty.
func MayOmitConfinement(domain string) bool {
	packageKey := Intent{ordinaryPackageKey: domain == ""}
	return packageKey.importance(Attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)) == optional
}

// RefusesConfinement reports whether a token has unwrapped a package key only without CKA_UNWRAP_TEMPLATE.
func (l *Library) RefusesConfinement(s pkcs11.SessionHandle) bool {
	_, refused := l.omitted.Load(omittedAttribute{l.SlotOf(s), CallUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE})
	return refused
}

// CheckConfinement refuses a key domain on a token that does not take CKA_UNWRAP_TEMPLATE in C_UnwrapKey, because the domain key
// is stored by that call.
func (l *Library) CheckConfinement(s pkcs11.SessionHandle) error {
	if !l.RefusesConfinement(s) {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Call: CallUnwrap,
		Detail: "it refuses CKA_UNWRAP_TEMPLATE in " + CallUnwrap + ". Only key domains need that attribute: " +
			Intent{}.need(Attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)).why}
}
