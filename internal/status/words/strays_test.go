package words

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

func TestStrayCertificate(t *testing.T) {
	own := coverage.KeyCert{Here: true, Subject: "CN=www", Issuer: "CN=ca"}
	ca := coverage.KeyCert{Here: true, Subject: "CN=ca", Issuer: "CN=root", Foreign: true}
	root := coverage.KeyCert{Here: true, Subject: "CN=root", Issuer: "CN=root", Foreign: true}
	lost := coverage.KeyCert{Here: true, Subject: "CN=lost", Issuer: "CN=lost", Foreign: true}

	all := []coverage.KeyCert{own, ca, root, lost}
	for _, c := range all {
		if warning := StrayCertificate(all, c); (warning != "") != (c.Subject == lost.Subject) {
			t.Errorf("%s has the warning %q", c.Subject, warning)
		}
	}

	reported := []coverage.KeyCert{{Subject: own.Subject}, {Subject: ca.Subject, Foreign: true}}
	if warning := StrayCertificate(reported, reported[1]); strings.Contains(warning, "remove") {
		t.Errorf("on a node without the key, its CA has the warning %q", warning)
	}
}
