package words

import (
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
)

// StrayCertificate returns a warning if one of the certificates of a key has the key's ID, but is neither its own nor an issuer of another
// one. It returns "" otherwise.
func StrayCertificate(all []coverage.KeyCert, c coverage.KeyCert) string {
	issues := func(lower coverage.KeyCert) bool { return lower.Issuer == c.Subject && lower.Issuer != lower.Subject }
	if !c.Foreign || slices.ContainsFunc(all, issues) {
		return ""
	}
	return "this certificate is for another key, but programs find it by the ID of this one: give this key another ID, or remove the certificate on each node"
}
