package issuing

import (
	"bytes"
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pki/certs"
	zx509 "github.com/zmap/zcrypto/x509"
	zlint "github.com/zmap/zlint/v3/lint"
	_ "github.com/zmap/zlint/v3/lints/rfc" // RFC 5280 and its kin
)

// lint has zlint judge a certificate by the RFCs. Warnings count too.
func lint(t *testing.T, c Certificate) {
	t.Helper()
	block, _ := pem.Decode([]byte(c.PEM))
	z, err := zx509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	registry := zlint.GlobalRegistry()
	for _, l := range registry.CertificateLints().Lints() {
		if r := l.Execute(z, registry.GetConfiguration()); r.Status > zlint.Pass {
			t.Errorf("zlint, %s: %s: %s: %s %s", c.Subject, r.Status, l.Name, l.Description, r.Details)
		}
	}
}

// withCRL has the address that a CA below another one needs.
var withCRL = Terms{CRLs: []string{"http://example.com/root.crl"}}

func (i *Issuing) made(t *testing.T, n NewKey) string {
	t.Helper()
	k, err := i.Create(t.Context(), nodetest.Console, "CA", n)
	if err != nil {
		t.Fatal(err)
	}
	return k.Fingerprint
}

func (i *Issuing) status(t *testing.T, key string) Status {
	t.Helper()
	s, err := i.Status(t.Context(), "CA", key)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestCAWithItsCertificates has a root certify an intermediate CA and a server, and that CA a signer of code. OpenSSL and zlint judge them.
func TestCAWithItsCertificates(t *testing.T) {
	t.Parallel()
	openssl := hsmtest.Tool(t, "openssl")
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root", Type: "ec-p384"})
	ca := i.made(t, NewKey{Label: "ca", Type: "rsa-3072"})
	server := i.made(t, NewKey{Label: "server"})
	code := i.made(t, NewKey{Label: "code", Type: "rsa-3072"})
	ocsp := i.made(t, NewKey{Label: "ocsp", Kind: model.UseOCSP})
	if s := i.status(t, root); !s.Waits || s.Next.Name != "root" || s.Next.Use != "" {
		t.Errorf("a new key: %+v", s)
	}

	issue := func(key string, o CertifyRequest) {
		t.Helper()
		if err := i.Issue(t.Context(), nodetest.Console, "CA", key, o); err != nil {
			t.Fatal(err)
		}
	}

	issue(root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: `=Größte "Wurzel", 1`, Organization: "Müller & Söhne", Country: "de"}})
	by := func(key string, spec CertificateSpec) CertifyRequest {
		return CertifyRequest{CertificateSpec: spec, IssuerSlot: "CA", IssuerKey: key}
	}
	issue(ca, by(root, CertificateSpec{Use: ForCA, Name: "Intermediate CA", Terms: withCRL}))
	issue(server, by(root, CertificateSpec{Use: ForTLS, Hosts: []string{"münchen.example", "*.example.org", "192.0.2.1", "::1"}}))
	issue(code, by(ca, CertificateSpec{Use: ForCode, Name: "Code"}))
	issue(ocsp, by(ca, CertificateSpec{Use: ForOCSP, Name: "OCSP responder"}))

	dir := t.TempDir()
	var files []string
	for name, key := range map[string]string{"root": root, "ca": ca, "server": server, "code": code, "ocsp": ocsp} {
		s := i.status(t, key)
		if s.Waits || s.Missing != "" || len(s.Chain) != map[string]int{"root": 1, "ca": 2, "server": 2, "code": 3, "ocsp": 3}[name] ||
			s.SelfSigned != (name == "root") {
			t.Fatalf("%s: %+v", name, s)
		}
		lint(t, s.Chain[0])
		files = append(files, name)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(s.Chain[0].PEM), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for _, name := range files {
		c := exec.CommandContext(t.Context(), openssl, "verify", "-x509_strict", "-check_ss_sig", "-CAfile", "root", "-untrusted", "ca", name)
		c.Dir = dir
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%s: %s", name, out)
		}
	}

	if s := i.status(t, server); s.Next.Name != "xn--mnchen-3ya.example" ||
		strings.Join(s.Next.Hosts, " ") != "xn--mnchen-3ya.example *.example.org 192.0.2.1 ::1" || s.Next.Use != ForTLS || s.Next.Days != 397 {
		t.Errorf("the next certificate of the server: %+v", s.Next)
	}

	// The root signs the request of a CA that is elsewhere.
	for use, says := range map[string]string{ForCA: "", ForCode: "", ForOCSP: "", ForTLS: "signature of the request is not valid"} {
		spec := CertificateSpec{Use: use, Name: "Elsewhere", Hosts: []string{"a.example"}}
		request, err := i.Request(t.Context(), nodetest.Console, "CA", code, spec)
		if err != nil {
			t.Fatal(err)
		}
		if says != "" { // as other programs may send it
			request = bytes.Replace(request, []byte("a.example"), []byte("a example"), 1)
		}

		signed, err := i.SignRequest(t.Context(), nodetest.Console, "CA", root, Signing{Request: request, Use: use, Days: 100})
		if says != "" {
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("a changed request: %v", err)
			}
			continue
		}

		if err != nil {
			t.Fatal(err)
		}

		got, err := identity.Certificates([]byte(signed.Chain))
		if err != nil || len(got) != 2 || got[0].CheckSignatureFrom(got[1]) != nil {
			t.Fatalf("%s: %v, %+v", use, err, got)
		}
		if c, err := certs.Parse(got[0].Raw); err != nil || wantedBy(c).Use != use || wantedBy(c).Days != 100 {
			t.Errorf("%s: %v, %+v", use, err, got)
		}
	}

	// A renewal replaces the certificate that its author saw, and no other.
	before := i.status(t, root)
	again := CertifyRequest{CertificateSpec: before.Next}
	if err := i.Issue(t.Context(), nodetest.Console, "CA", root, again); !errors.Is(err, model.Changed) {
		t.Errorf("a second certificate: %v", err)
	}

	again.Replaces = before.Chain[0].SHA256
	issue(root, again)
	if s := i.status(t, root); len(s.Chain) != 1 || s.Chain[0].SHA256 == again.Replaces || s.Chain[0].Subject != before.Chain[0].Subject {
		t.Errorf("renewed: %+v", s)
	}

	for name, c := range map[string]struct {
		key  string
		o    CertifyRequest
		says string
	}{
		"CA below an intermediate": {code, by(ca, CertificateSpec{Use: ForCA, Name: "x", Terms: withCRL}), "may not certify other CAs"},
		"signed by a server":       {code, by(server, CertificateSpec{Use: ForCode, Name: "x"}), "has no CA certificate"},
		"long name": {root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: strings.Repeat("ü", 300)}},
			"300 characters; certificates allow 64"},
		"country":             {root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "x", Country: "Germany"}}, "two letters"},
		"OCSP without its CA": {ocsp, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForOCSP, Name: "x"}, SelfSigned: true}, "has to be signed by the CA"},
		"no host": {server, CertifyRequest{CertificateSpec: CertificateSpec{Terms: Terms{Remove: []string{"alternative_names"}}}},
			"at least one host name"},
		"odd host": {server, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForTLS, Hosts: []string{"https://x/"}}}, "is not a host name"},
	} {
		c.o.Replaces = i.status(t, c.key).Chain[0].SHA256
		if err := i.Issue(t.Context(), nodetest.Console, "CA", c.key, c.o); err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestTwoPeople has two people create the certificate of one key at once. One of them is told of the other's.
func TestTwoPeople(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	key := i.made(t, NewKey{Label: "root"})
	results := make(chan error, 2)
	for _, name := range []string{"One", "Two"} {
		go func() {
			results <- i.Issue(t.Context(), nodetest.Console, "CA", key, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: name}})
		}()
	}

	one := <-results
	two := <-results
	if (one == nil) == (two == nil) || !errors.Is(errors.Join(one, two), model.Changed) {
		t.Errorf("%v; %v", one, two)
	}
	if o, err := token.Objects(t.Context(), 0, true); err != nil || len(o.Certificates) != 1 {
		t.Errorf("%d certificates, %v", len(o.Certificates), err)
	}
}
