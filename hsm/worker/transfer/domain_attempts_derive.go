// This file has the attempts to extract a protected key by C_DeriveKey. They are part of the test of key domains that
// domain_attempts.go describes.

package transfer

import (
	"encoding/binary"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/internal/softhsm"
	"github.com/miekg/pkcs11"
)

// deriveFromProtectedKey tries to derive a key from a part of the protected key. Its error names the mechanism, because the HSM's
// owner can usually switch that off.
func (t attemptKeys) deriveFromProtectedKey() error {
	t.w.Lib.SetAttributeValue(t.s, t.protectedKey, p11.Attributes{p11.Attr(pkcs11.CKA_DERIVE, true)}) // a user could switch this on, too
	if by := t.derivesFrom(t.protectedKey); by != "" {
		return derivable("a protected key", by)
	}
	return nil
}

// deriveFromDomainKey is the same for the domain key.
func (t attemptKeys) deriveFromDomainKey() error {
	if by := t.derivesFrom(t.domainKey); by != "" {
		return derivable("the domain key", by)
	}
	return nil
}

// derivable returns the error for a successful derivation. It has the advice for SoftHSM whatever the module is, because a proxy
// may hide what is behind it.
func derivable(key, mechanism string) error {
	return &hsm.Error{
		Code:   hsm.Unprotected,
		Detail: fmt.Sprintf("a user can derive a key from a part of %s, with %s", key, mechanism),
		Advice: fmt.Sprintf("Switch that mechanism off. For SoftHSM, add the line %q to softhsm2.conf, and restart Keyferry", softhsm.Without(mechanism)),
	}
}

// derivesFrom returns the name of a mechanism that puts a part of the key h into another key, or "". Even if that other key is
// sensitive, its few unknown bytes can be guessed.
func (t attemptKeys) derivesFrom(h pkcs11.ObjectHandle) string {
	if _, err := subKey(t.w, t.s, h, tokens.KWPSecret, hsm.UseWrap); err == nil {
		return "CKM_AES_CBC_ENCRYPT_DATA"
	}
	if t.derives(pkcs11.CKM_EXTRACT_KEY_FROM_KEY, h, 0) {
		return "CKM_EXTRACT_KEY_FROM_KEY"
	}
	if t.derives(pkcs11.CKM_CONCATENATE_BASE_AND_KEY, t.knownKey, uint64(h)) || t.derives(pkcs11.CKM_CONCATENATE_BASE_AND_KEY, h, uint64(t.knownKey)) {
		return softhsm.Concatenate
	}
	return ""
}

// derives reports whether C_DeriveKey succeeds with a mechanism whose parameter is one CK_ULONG.
func (t attemptKeys) derives(m uint, base pkcs11.ObjectHandle, parameter uint64) bool {
	if !t.lists(m) {
		return false
	}
	_, err := t.w.Lib.DeriveKey(t.s, p11.Mechanism(m, binary.NativeEndian.AppendUint64(nil, parameter)), base,
		p11.SessionSecret(pkcs11.CKK_GENERIC_SECRET, hsm.UseSign, p11.Attr(pkcs11.CKA_VALUE_LEN, 32)))
	return err == nil
}
