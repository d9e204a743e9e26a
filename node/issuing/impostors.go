package issuing

import (
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/keys/certs"
)

// falseIssuer describes a certificate on the token that only has the name of an issuer in a chain, or returns "". Programs such as Java
// choose an issuer by its name alone, and a client may have stored the certificate before any key had that issuer.
func (h tokenKey) falseIssuer(chain []*certs.Certificate) string {
	all := h.allCertificates()
	for _, other := range all {
		misleads := func(c *certs.Certificate) bool {
			return c.Issuer.Equal(other.Subject) && !c.SelfIssued() && errors.Is(c.CheckSignature(other), certs.ErrBadSignature)
		}
		if !among(chain)(other) && slices.ContainsFunc(chain, misleads) && !h.needs(other, all) {
			return fmt.Sprintf("the slot has another certificate with the name of the issuer %s, whose key has not signed this chain (SHA-256 %.16s). "+
				"Programs such as Java may take it for the issuer: remove it with a client that may use this key, or with the tools of the HSM",
				other.Subject, other.SHA256())
		}
	}
	return ""
}

// needs reports whether c is the certificate of a key on the token, or has signed that of one. A CA with two keys has such certificates.
func (h tokenKey) needs(c *certs.Certificate, all []*certs.Certificate) bool {
	hasKey := func(c *certs.Certificate) bool {
		return slices.ContainsFunc(h.objects.Keys, func(k hsm.Key) bool { return slices.Equal(k.Public, c.PublicKey) })
	}
	return hasKey(c) || slices.ContainsFunc(all, func(o *certs.Certificate) bool { return o.Issuer.Equal(c.Subject) && hasKey(o) && issuedBy(o, c) })
}
