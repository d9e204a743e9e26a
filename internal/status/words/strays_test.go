package words

import (
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

func TestStrayCertificate(t *testing.T) {
	own := coverage.KeyCert{Subject: "CN=www", Issuer: "CN=ca"}
	ca := coverage.KeyCert{Subject: "CN=ca", Issuer: "CN=root", Foreign: true}
	root := coverage.KeyCert{Subject: "CN=root", Issuer: "CN=root", Foreign: true}
	lost := coverage.KeyCert{Subject: "CN=lost", Issuer: "CN=lost", Foreign: true}

	all := []coverage.KeyCert{own, ca, root, lost}
	for _, c := range all {
		if warning := StrayCertificate(all, c); (warning != "") != (c.Subject == lost.Subject) {
			t.Errorf("%s has the warning %q", c.Subject, warning)
		}
	}
}
