package identity

import (
	"crypto/elliptic"
	"crypto/x509"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// limited is an identity for certain hosts.
func (i issuer) limited(t testing.TB, name string, hosts ...string) (pic *x509.Certificate, leaf func(hosts ...string) (*x509.Certificate, error)) {
	t.Helper()
	now := time.Now()
	pik := newKey(t, elliptic.P521())
	tls := newKey(t, elliptic.P256())
	der, err := NodeRequest(name, "0123abcd", pik, hosts)
	if err != nil {
		t.Fatal(err)
	}

	r, err := ParseRequest(der)
	if err != nil {
		t.Fatal(err)
	}

	pic = parsed(t)(Certificate(r, i.poc, i.key, now))
	return pic, func(hosts ...string) (*x509.Certificate, error) {
		uri := &url.URL{Scheme: "keyferry", Host: "c1.invalid", Path: "/" + name}
		der, err := Leaf(uri, name, hosts, tls.Public(), pic, pik, now)
		if err != nil {
			// Anyone who has the key does not ask this program: the same without the constraints, to sign what it would refuse.
			free := *pic
			free.PermittedDNSDomains = nil
			free.PermittedIPRanges = nil
			free.ExcludedIPRanges = nil
			forged := parsed(t)(Leaf(uri, name, hosts, tls.Public(), &free, pik, now))
			return forged, err
		}
		return parsed(t)(der, nil), nil
	}
}

// TestHosts: what a browser that has imported owner.pem believes of the identity key of one node.
func TestHosts(t *testing.T) {
	openssl := hsmtest.Tool(t, "openssl")
	owner := newIssuer(t, time.Now())
	pic, leaf := owner.limited(t, "node2", "node2", "localhost", "127.0.0.1", "::1", "node2.pki.example", "192.0.2.7")
	roots := x509.NewCertPool()
	between := x509.NewCertPool()
	dir := t.TempDir()
	roots.AddCert(owner.poc)
	between.AddCert(pic)

	for file, c := range map[string]*x509.Certificate{"poc": owner.poc, "pic": pic} {
		if err := WriteCertificates(filepath.Join(dir, file), c); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		hosts []string
		ok    bool
	}{
		{[]string{"node2", "localhost", "node2.pki.example", "127.0.0.1", "::1", "192.0.2.7"}, true},
		{[]string{"NODE2.pki.example"}, true},
		{nil, true}, // for other nodes only
		{[]string{"node1.pki.example"}, false},
		{[]string{"www.example.org"}, false},
		{[]string{"node2.pki.example", "www.example.org"}, false},
		{[]string{"192.0.2.8"}, false},
		{[]string{"2001:db8::1"}, false},
	} {
		made, err := leaf(c.hosts...)
		if (err == nil) != c.ok || (err != nil && !strings.Contains(err.Error(), "renew it")) {
			t.Errorf("%v: %v", c.hosts, err)
		}
		if _, err := made.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between}); (err == nil) != c.ok {
			t.Errorf("%v, as programs in Go see it: %v", c.hosts, err)
		}
		if Covers(pic, made) != c.ok {
			t.Errorf("%v: covered: %v", c.hosts, !c.ok)
		}

		file := filepath.Join(dir, "leaf")
		if err := WriteCertificates(file, made); err != nil {
			t.Fatal(err)
		}

		out, err := exec.Command(openssl, "verify", "-x509_strict", "-CAfile", filepath.Join(dir, "poc"),
			"-untrusted", filepath.Join(dir, "pic"), "-purpose", "sslserver", file).CombinedOutput()
		if (err == nil) != c.ok {
			t.Errorf("%v, as openssl sees it: %v\n%s", c.hosts, err, out)
		}
		if c.ok {
			lint(t, "leaf", made)
		}
	}

	lint(t, "identity", pic)
	if got := Hosts(pic); !slices.Equal(got, []string{"127.0.0.1", "192.0.2.7", "::1", "localhost", "node2", "node2.pki.example"}) {
		t.Errorf("the certificate holds for %v", got)
	}

	out, err := exec.Command(openssl, "verify", "-x509_strict", "-CAfile", filepath.Join(dir, "poc"), filepath.Join(dir, "pic")).CombinedOutput()
	if err != nil {
		t.Errorf("openssl verify: %s", out)
	}
}

// A certificate for addresses only holds for no name, and the other way round.
func TestHostsOfOneKind(t *testing.T) {
	owner := newIssuer(t, time.Now())
	for _, c := range []struct{ of, other string }{{"192.0.2.7", "node2"}, {"node2", "192.0.2.7"}, {"node2", "2001:db8::1"}} {
		pic, leaf := owner.limited(t, "node2", c.of)
		roots := x509.NewCertPool()
		between := x509.NewCertPool()
		roots.AddCert(owner.poc)
		between.AddCert(pic)
		for _, host := range []string{c.of, c.other} {
			made, _ := leaf(host)
			if _, err := made.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between}); (err == nil) != (host == c.of) || Permits(pic, host) != (host == c.of) {
				t.Errorf("a certificate for %s, and %s: %v", c.of, host, err)
			}
		}
	}
}

// TestRequestedHosts: other programs read a request with hosts, and those of before do as if there were none.
func TestRequestedHosts(t *testing.T) {
	key := newKey(t, elliptic.P521())
	der, err := NodeRequest("node2", "0123abcd", key, []string{"node2", "node_2.pki.example", "::1"})
	if err != nil {
		t.Fatal(err)
	}

	r, err := x509.ParseCertificateRequest(der)
	if err != nil || r.CheckSignature() != nil || len(r.Extensions) > 0 || r.Subject.CommonName != "node2" || r.Subject.SerialNumber != "0123abcd" {
		t.Fatalf("%+v, %v", r, err)
	}
	if got, err := RequestedHosts(r); err != nil || len(got) != 3 || !slices.Contains(got, "node_2.pki.example") {
		t.Errorf("hosts %v, %v", got, err)
	}

	cmd := exec.Command(hsmtest.Tool(t, "openssl"), "req", "-inform", "DER", "-verify", "-noout", "-text")
	cmd.Stdin = strings.NewReader(string(der))
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "node_2.pki.example") {
		t.Errorf("openssl req: %v\n%s", err, out)
	}

	for _, hosts := range [][]string{
		{""}, {"*.example.org"}, {"a b"}, {".org"}, {"x."}, {"fe80::1%eth0"}, {strings.Repeat("a.", 200) + "b"}, slices.Repeat([]string{"a"}, maxHosts+1),
	} {
		der, err := NodeRequest("node2", "0123abcd", key, hosts)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ParseRequest(der); err == nil {
			t.Errorf("a request for %.40q is taken", hosts)
		}
	}
}
