package words

import (
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
)

// StrayCertificate returns a warning about a certificate that has the ID of a key but is for another key, or "". all has the certificates
// that are stored with the key. An issuer of one of those gets no warning, if this node can read that from its token.
func StrayCertificate(all []coverage.KeyCert, c coverage.KeyCert) string {
	issues := func(lower coverage.KeyCert) bool { return lower.Issuer == c.Subject && lower.Issuer != lower.Subject }
	switch {
	case !c.Foreign || slices.ContainsFunc(all, issues):
		return ""
	case !c.Here:
		return "this certificate is for another key, which may be one of this key's CAs"
	}
	return "this certificate is for another key, but programs find it by this key's ID: " +
		"give this key another ID, or remove the certificate on each node with your own tools"
}
