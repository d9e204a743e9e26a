package identity

import (
	"crypto/x509"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestAuthority: the owner certifies each of these hosts, and only those of the nodes are accepted under the authority.
func TestAuthority(t *testing.T) {
	openssl := hsmtest.Tool(t, "openssl")
	owner := newIssuer(t, time.Now())
	authority, err := Authority(owner.poc, []string{"app", "localhost", "127.0.0.1", "Node1.pki.example", "raft.node1.pki.example", "node2.pki.example"})
	if err != nil {
		t.Fatal(err)
	}

	roots := x509.NewCertPool()
	roots.AddCert(authority)
	for host, want := range map[string]bool{
		"app": true, "127.0.0.1": true, "node1.pki.example": true, "raft.node1.pki.example": true, "node2.pki.example": true,
		"bank.app": false, "www.node2.pki.example": false, "pki.example": false, "www.example.org": false, "192.0.2.7": false, "::1": false,
	} {
		pic, issue := owner.limited(t, "node", host)
		leaf, err := issue(host)
		if err != nil {
			t.Fatal(err)
		}

		between := x509.NewCertPool()
		between.AddCert(pic)
		between.AddCert(owner.poc) // a server can send it, and it has no constraints
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between}); (err == nil) != want {
			t.Errorf("%s, in Go: %v", host, err)
		}

		dir := t.TempDir()
		for file, c := range map[string]*x509.Certificate{"authority": authority, "pic": pic, "leaf": leaf} {
			if err := WriteCertificates(filepath.Join(dir, file), c); err != nil {
				t.Fatal(err)
			}
		}

		verify := exec.Command(openssl, "verify", "-partial_chain", "-CAfile", "authority", "-untrusted", "pic", "-purpose", "sslserver", "leaf")
		verify.Dir = dir
		if out, err := verify.CombinedOutput(); (err == nil) != want {
			t.Errorf("%s, in OpenSSL: %v\n%s", host, err, out)
		}
	}
}

func TestAuthorityDependsOnlyOnItsHosts(t *testing.T) {
	poc := newIssuer(t, time.Now()).poc
	of := func(hosts ...string) *x509.Certificate {
		c, err := Authority(poc, hosts)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}

	first := of("node1", "node2", "::1")
	if !first.Equal(of("::1", "node2", "node1", "::1")) {
		t.Error("the order of the hosts changes the authority")
	}
	if first.SerialNumber.Cmp(of("node1", "::1").SerialNumber) == 0 {
		t.Error("two authorities have the same serial number")
	}
}

func TestAuthorityIsNeverWide(t *testing.T) {
	poc := newIssuer(t, time.Now()).poc
	for hosts, want := range map[string]string{
		"":                      "needs a host name and an address",
		"node1":                 "needs a host name and an address",
		"::1":                   "needs a host name and an address",
		"::1 dev hsm1.corp.dev": "whole top-level domain .dev",
	} {
		if _, err := Authority(poc, strings.Fields(hosts)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", hosts, err)
		}
	}
}
