package words

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
)

// StrayCertificate returns a warning about a certificate that has the ID of a key but is for another key, or "". all has the certificates
// that are stored with the key. Another ID for the key does not help against one of its CAs, which would get that ID too.
func StrayCertificate(all []coverage.KeyCert, c coverage.KeyCert) string {
	warning := "this certificate is for another key, but programs find it by this key's ID on " + cmp.Or(And(c.ForeignOn), "this node")
	issues := func(lower coverage.KeyCert) bool { return lower.Issuer == c.Subject && lower.Issuer != lower.Subject }
	switch {
	case !c.Foreign:
		return ""
	case !c.Here: // reports do not name issuers
		return warning + ": for advice, show the key on a node that has this certificate"
	case slices.ContainsFunc(all, issues):
		return warning + ": unless your programs expect a CA under that ID, give the certificate another one there with your own tools"
	}
	return warning + ": give this key another ID, or remove the certificate there with your own tools"
}
