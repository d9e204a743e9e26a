package issuing

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pki/certs"
)

// A rootCA is a key with a root certificate that has only defaults.
type rootCA struct {
	*Issuing
	t   *testing.T
	key string
}

func newRootCA(t *testing.T) rootCA {
	i, _ := newIssuing(t)
	key := i.made(t, NewKey{Label: "root"})
	i.certified(t, key, CertifyRequest{CertificateSpec: CertificateSpec{Name: "Root"}})
	return rootCA{i, t, key}
}

func (ca rootCA) sign(s Signing) (*x509.Certificate, error) {
	signed, err := ca.SignRequest(ca.t.Context(), nodetest.Console, "CA", ca.key, s)
	if err != nil {
		return nil, err
	}
	return firstIn(ca.t, signed.Chain), nil
}

func newRequester(t *testing.T, curve elliptic.Curve) crypto.Signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// requestOf returns a request as another program would create it.
func requestOf(t *testing.T, key crypto.Signer, name string, extensions ...pkix.Extension) []byte {
	t.Helper()
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}, ExtraExtensions: extensions}, key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// standardExtension returns the extension with the OID 2.5.29.number.
func standardExtension(number int, e certs.Extension) pkix.Extension {
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, number}, Critical: e.Critical, Value: e.Value}
}

func askingFor(purposes ...certs.OID) pkix.Extension {
	return standardExtension(37, certs.NewPurposes(purposes...))
}

var askingForCA = standardExtension(19, certs.NewBasicConstraints(true, NoLimit))

func TestRequestGetsOnlyTLS(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	key := newRequester(t, elliptic.P256())

	for name, extension := range map[string]pkix.Extension{
		"CA":                  askingForCA,
		"certificate signing": standardExtension(15, certs.CertSign.Extension()),
		"CRL signing":         standardExtension(15, certs.CRLSign.Extension()),
		"OCSP responder":      askingFor(certs.ServerAuth, certs.OCSPSigning),
		"code signing":        askingFor(certs.ServerAuth, certs.CodeSigning),
		"any usage":           {Id: asn1.ObjectIdentifier{2, 5, 29, 37}, Value: []byte{0x30, 6, 6, 4, 0x55, 0x1d, 0x25, 0}},
	} {
		request := requestOf(t, key, "www.example.com", extension)
		for _, copies := range []bool{false, true} {
			if _, err := ca.sign(Signing{Request: request, Copy: copies}); Field(err) != "use" {
				t.Errorf("%s: %v", name, err)
			}
		}
		if _, err := ca.sign(Signing{Request: request, Use: ForTLS, Copy: true}); Field(err) != "copy_extensions" {
			t.Errorf("%s, copied into a certificate for TLS: %v", name, err)
		}
		if asked, err := ReadRequest(request); err != nil || asked.Proposal.Use != "" {
			t.Errorf("%s: the proposal is %q, %v", name, asked.Proposal.Use, err)
		}
	}

	for want, extensions := range map[string][]pkix.Extension{
		fmt.Sprint([]x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}):                             {askingFor(certs.ServerAuth)},
		fmt.Sprint([]x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}):                             {askingFor(certs.ClientAuth)},
		fmt.Sprint([]x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}): nil,
	} {
		for _, copies := range []bool{false, true} {
			c, err := ca.sign(Signing{Request: requestOf(t, key, "www.example.com", extensions...), Copy: copies})
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(c.ExtKeyUsage); got != want || c.IsCA {
				t.Errorf("got the usages %s instead of %s; CA: %v", got, want, c.IsCA)
			}
		}
	}
}

func TestWeakKeysGetNoCertificate(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	short, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}

	for _, key := range []crypto.Signer{short, newRequester(t, elliptic.P224())} {
		for _, use := range []string{"", ForCA} {
			s := Signing{Request: requestOf(t, key, "www.example.com"), Use: use, Terms: withCRL}
			s.Confirm = true
			if _, err := ca.sign(s); err == nil || !strings.Contains(err.Error(), "is not secure") {
				t.Errorf("%T for %q: %v", key, use, err)
			}
		}
	}
}

func TestPurposeOfAFirstCertificate(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	unstated := ca.made(t, NewKey{Label: "unstated"})
	withPlaceholder := ca.made(t, NewKey{Label: "java"})
	ca.certified(t, withPlaceholder, CertifyRequest{Placeholder: true})
	hosts := []string{"www.example.com"}

	for name, c := range map[string]struct {
		key, issuer string
		spec        CertificateSpec
		want        string // empty for a refusal
	}{
		"a server":                  {unstated, ca.key, CertificateSpec{Hosts: hosts}, ForTLS},
		"a self-signed server":      {unstated, "", CertificateSpec{Hosts: hosts}, ForTLS},
		"a root":                    {unstated, "", CertificateSpec{Name: "Other Root"}, ForCA},
		"a host as the name":        {unstated, "", CertificateSpec{Name: hosts[0]}, ""},
		"below a CA":                {unstated, ca.key, CertificateSpec{Terms: withCRL}, ""},
		"a placeholder below a CA":  {withPlaceholder, ca.key, CertificateSpec{Terms: withCRL}, ""},
		"a placeholder with a host": {withPlaceholder, ca.key, CertificateSpec{Hosts: hosts}, ForTLS},
	} {
		o := CertifyRequest{CertificateSpec: c.spec, IssuerSlot: "CA", IssuerKey: c.issuer}
		plan, err := ca.Preview(t.Context(), nodetest.Console, "CA", c.key, o)
		if plan.Use != c.want || (c.want == "") != (Field(err) == "use") {
			t.Errorf("%s: %q, %v", name, plan.Use, err)
		}
	}

	if _, err := ca.Request(t.Context(), nodetest.Console, "CA", unstated, CertificateSpec{}); Field(err) != "use" {
		t.Errorf("a request without a purpose: %v", err)
	}
	request, err := ca.Request(t.Context(), nodetest.Console, "CA", unstated, CertificateSpec{Hosts: hosts})
	if err != nil {
		t.Fatal(err)
	}
	if asked, err := ReadRequest(request); err != nil || asked.Proposal.Use != ForTLS {
		t.Errorf("a request for a host asks for %q, %v", asked.Proposal.Use, err)
	}
}

func TestCABelowAnother(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	key := newRequester(t, elliptic.P256())
	request := requestOf(t, key, "Issuing", askingForCA)
	if _, err := ca.sign(Signing{Request: request, Use: ForCA}); Field(err) != "crl_urls" {
		t.Errorf("without a CRL address: %v", err)
	}

	limited := Terms{PathLength: new(1), Permitted: []string{"example.com"}, Policies: []string{"1.2.3"}}
	for _, step := range []struct {
		name       string
		signing    Signing
		days       int
		pathLength int
		permitted  []string
		policies   int
	}{
		{"the first", Signing{Request: request, Terms: withCRL}, 3650, 0, nil, 0},
		{"with limits", Signing{Request: request, Days: 300, Terms: limited}, 300, 1, limited.Permitted, 1},
		{"a renewal", Signing{Request: request}, 300, 1, limited.Permitted, 1},
		{"a renewal that copies", Signing{Request: request, Copy: true}, 300, 1, limited.Permitted, 1},
		{"another key", Signing{Request: requestOf(t, newRequester(t, elliptic.P256()), "Issuing")}, 300, 0, limited.Permitted, 0},
	} {
		step.signing.Use = ForCA
		c, err := ca.sign(step.signing)
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}

		if days := daysBetween(c.NotBefore, c.NotAfter); days != step.days || c.MaxPathLen != step.pathLength || len(c.Policies) != step.policies {
			t.Errorf("%s: %d days, the path length %d, and the policies %v", step.name, days, c.MaxPathLen, c.Policies)
		}
		if !slices.Equal(c.PermittedDNSDomains, step.permitted) || !slices.Equal(c.CRLDistributionPoints, withCRL.CRLs) {
			t.Errorf("%s: it permits %q, and has the CRLs %q", step.name, c.PermittedDNSDomains, c.CRLDistributionPoints)
		}
	}
}

func TestDoubtsNeedConfirmation(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	key := newRequester(t, elliptic.P256())
	unknown := pkix.Extension{Id: asn1.ObjectIdentifier{1, 2, 3}, Value: []byte{5, 0}}

	for name, s := range map[string]Signing{
		"the subject of the CA": {Request: requestOf(t, key, "Root"), Use: ForCA},
		"an unknown extension":  {Request: requestOf(t, key, "www.example.com", unknown), Copy: true},
	} {
		if _, err := ca.sign(s); Field(err) != "confirm" {
			t.Errorf("%s: %v", name, err)
		}

		plan, err := ca.PreviewSigning(t.Context(), nodetest.Console, "CA", ca.key, s)
		if err != nil || len(plan.Warnings) == 0 {
			t.Fatalf("%s: the preview warns of %q, %v", name, plan.Warnings, err)
		}
		s.Planned = plan.Digest
		if _, err := ca.sign(s); err != nil {
			t.Errorf("%s, after its preview: %v", name, err)
		}
	}

	other := ca.made(t, NewKey{Label: "other"})
	for key, spec := range map[string]CertificateSpec{ca.key: {Name: "Renamed"}, other: {Use: ForCA, Country: "UK"}} {
		_, request := ca.Request(t.Context(), nodetest.Console, "CA", key, spec)
		_, certificate := ca.certify(t, key, CertifyRequest{CertificateSpec: spec})
		if Field(request) != "confirm" || Field(certificate) != "confirm" {
			t.Errorf("%+v: %v; %v", spec, request, certificate)
		}

		spec.Confirm = true
		ca.certified(t, key, CertifyRequest{CertificateSpec: spec})
	}
}

func TestCAEndsBeforeAnOldIssuer(t *testing.T) {
	for left, want := range map[int]int{7300: 3650, 3651: 3650, 3650: 1825, 3000: 1460, 2990: 1460, 400: 180, 21: 10, 1: 1} {
		end := importTime.AddDate(0, 0, left)
		root := &certs.Certificate{NotBefore: end.AddDate(0, 0, -7300), NotAfter: end}
		if got := daysBelow(root, importTime); got != want {
			t.Errorf("with %d days left, the CA gets %d instead of %d", left, got, want)
		}
	}
}

func TestRenewalOfAForgottenCA(t *testing.T) {
	t.Parallel()
	ca := newRootCA(t)
	limited := Terms{CRLs: withCRL.CRLs, Permitted: []string{"example.com"}}
	request := requestOf(t, newRequester(t, elliptic.P256()), "Issuing")
	if _, err := ca.sign(Signing{Request: request, Use: ForCA, Terms: limited}); err != nil {
		t.Fatal(err)
	}

	const history = 20
	server := requestOf(t, newRequester(t, elliptic.P256()), "www.example.com")
	for range history {
		if _, err := ca.sign(Signing{Request: server}); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := ca.sign(Signing{Request: request, Use: ForCA}); Field(err) != "confirm" {
		t.Errorf("without its name constraints: %v", err)
	}
	if _, err := ca.sign(Signing{Request: request, Use: ForCA, Terms: limited}); err != nil {
		t.Errorf("with them: %v", err)
	}
}
