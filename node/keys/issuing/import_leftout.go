package issuing

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/certs"
)

// LeftOut names the objects of an imported file that are not in the resulting chain, or returns nothing if there are none.
func LeftOut(file []byte, chainPEM string) string {
	objects, _ := identity.Objects(file) // the import has read both
	chain, _ := identity.CertificatesDER([]byte(chainPEM))
	var names []string
	for _, o := range objects {
		if slices.ContainsFunc(chain, func(der []byte) bool { return slices.Equal(der, o.Bytes) }) {
			continue
		}
		name := fmt.Sprintf("an object of type %.64q", o.Type)
		if c, err := certs.Parse(o.Bytes); err == nil {
			name = fmt.Sprintf("%.200q (valid until %s)", c.Subject, day(c.NotAfter))
		}
		names = append(names, name)
	}

	if len(names) == 0 {
		return ""
	}
	return "Only the key's current certificate and its issuers are imported. The file also contains " + some(names) + "."
}
