// This file creates keys in a key domain (transfer/domain.go).

package keymgmt

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// DomainKey finds the trusted key of a domain. The caller holds Worker.Lock.
func DomainKey(w *tokens.Worker, s pkcs11.SessionHandle, domain string) (pkcs11.ObjectHandle, error) {
	found, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, p11.DomainID(domain)),
		p11.Attr(pkcs11.CKA_TRUSTED, true)})
	if err != nil {
		return 0, err
	}
	if len(found) == 0 {
		return 0, &hsm.Error{Code: hsm.NoDomainKey}
	}
	return found[0], nil
}

// generateProtected creates a key pair in a domain. The caller holds Worker.Lock for writing.
func generateProtected(w *tokens.Worker, s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (public, key pkcs11.ObjectHandle, err error) {
	if _, err := DomainKey(w, s, domain); err != nil {
		return 0, 0, err
	}
	if public, key, err = w.GenerateIn(s, spec, !w.Profile.Copies, p11.Attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)); err != nil {
		return 0, 0, err
	}
	if o, err := w.ReadPublicKey(s, public); err == nil { // after a failure, the key counts as one that was protected after its creation
		w.GeneratedInDomain.Store(string(p11.PublicOf(o)), true)
	}
	return public, key, nil
}
