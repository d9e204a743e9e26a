package words

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

func TestStrayCertificate(t *testing.T) {
	own := coverage.KeyCert{Here: true, Subject: "CN=www", Issuer: "CN=ca"}
	ca := coverage.KeyCert{Here: true, Subject: "CN=ca", Issuer: "CN=root", Foreign: true, ForeignOn: []string{"a", "b"}}
	lost := coverage.KeyCert{Here: true, Subject: "CN=lost", Issuer: "CN=lost", Foreign: true}
	reported := coverage.KeyCert{Subject: "CN=elsewhere", Foreign: true}

	all := []coverage.KeyCert{own, ca, lost, reported}
	for i, advice := range []string{"", "on a and b: unless your programs expect a CA", "give this key another ID", "a node that has this certificate"} {
		warning := StrayCertificate(all, all[i])
		if (warning == "") != (advice == "") || !strings.Contains(warning, advice) {
			t.Errorf("%s has the warning %q", all[i].Subject, warning)
		}
	}
}
