package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	stdasn1 "encoding/asn1"
	"math/big"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/cryptobyte/asn1"
)

func rdn(kind OID, tag asn1.Tag, value string) []byte {
	return encode(asn1.SET, encode(asn1.SEQUENCE, kind.der(), encode(tag, []byte(value))))
}

func dn(parts ...[]byte) Name { return encode(asn1.SEQUENCE, parts...) }

const domainComponent OID = "0.9.2342.19200300.100.1.25"

func TestNames(t *testing.T) {
	n := dn(rdn(domainComponent, asn1.IA5String, "example"), rdn(CommonName, asn1.PrintableString, "Users"), rdn(Organization, asn1.T61String, "Gr\xfcn, Blau"),
		rdn(CommonName, bmpString, "\x00C\x00A\x20\x2e"), rdn(emailAddress, asn1.IA5String, "pki@example.com"), rdn("1.2.3", asn1.INTEGER, "\x07"))
	if got, want := n.String(), `1.2.3=#020107,emailAddress=pki@example.com,CN=CA\e2\80\ae,O=Grün\, Blau,CN=Users,DC=example`; got != want {
		t.Errorf("printed as %s, want %s", got, want)
	}

	edited := n.With(CommonName, "Süd").With(Country, "DE").With(Organization, "")
	if got, want := edited.String(), `1.2.3=#020107,emailAddress=pki@example.com,CN=Süd,CN=Users,C=DE,DC=example`; got != want {
		t.Errorf("edited to %s, want %s", got, want)
	}
	if !bytes.Contains(edited, rdn(domainComponent, asn1.IA5String, "example")) {
		t.Error("an attribute that was not edited has other bytes")
	}

	plain := dn(rdn(CommonName, asn1.PrintableString, "Root CA"))
	if !plain.Equal(dn(rdn(CommonName, asn1.UTF8String, " root  ca "))) || plain.Equal(dn(rdn(CommonName, asn1.UTF8String, "RootCA"))) ||
		plain.Equal(dn(rdn(Unit, asn1.PrintableString, "Root CA"))) {
		t.Error("names are not compared as OpenSSL does")
	}
}

// sample is a certificate from crypto/x509 with every list.
func sample(t testing.TB) (*Certificate, ed25519.PrivateKey) {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	_, network, _ := net.ParseCIDR("10.0.0.0/8")
	policy, _ := x509.ParseOID("2.25.329800735698586629295641978511506172918")
	template := &x509.Certificate{
		SerialNumber:           big.NewInt(5),
		Subject:                pkix.Name{CommonName: "CA"},
		NotBefore:              time.Now(),
		NotAfter:               time.Now().AddDate(30, 0, 0),
		IsCA:                   true,
		BasicConstraintsValid:  true,
		MaxPathLen:             2,
		KeyUsage:               x509.KeyUsageCertSign,
		ExtKeyUsage:            []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames:               []string{"a.example", "odd name"},
		IPAddresses:            []net.IP{net.ParseIP("::1")},
		URIs:                   []*url.URL{{Scheme: "spiffe", Host: "example"}},
		PermittedDNSDomains:    []string{"example"},
		PermittedIPRanges:      []*net.IPNet{network},
		ExcludedEmailAddresses: []string{".example.org"},
		Policies:               []x509.OID{policy},
		CRLDistributionPoints:  []string{"http://example/a.crl"},
		OCSPServer:             []string{"http://example/ocsp"},
		IssuingCertificateURL:  []string{"http://example/a.crt"},
		ExtraExtensions:        []pkix.Extension{{Id: stdasn1.ObjectIdentifier{1, 2, 3}, Value: encode(asn1.UTF8String, []byte("text"))}},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}

	c, err := Parse(der)
	if err != nil {
		t.Fatal(err)
	}
	return c, key
}

func TestDescribe(t *testing.T) {
	c, _ := sample(t)
	var lines []string
	for _, f := range c.Describe() {
		lines = append(lines, f.Name+": "+strings.Join(f.Values, ", "))
	}
	for _, want := range []string{
		"Key usage: certificate signing",
		"Extended key usage: TLS server",
		"Basic constraints: CA, path length 2",
		"Issuer addresses: OCSP http://example/ocsp, certificate http://example/a.crt",
		"Alternative names: DNS:a.example, DNS:odd name, IP:::1, URI:spiffe://example",
		"Policies: 2.25.329800735698586629295641978511506172918",
		"CRL addresses: http://example/a.crl",
		`Extension 1.2.3: "text"`,
		"Name constraints: permitted DNS:example, permitted IP:10.0.0.0/8, excluded email:.example.org",
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("no line %q in\n%s", want, strings.Join(lines, "\n"))
		}
	}
}

// TestLists edits each list, and has crypto/x509 read the result.
func TestLists(t *testing.T) {
	c, key := sample(t)
	if again, err := c.Successor().Sign(key, c.PublicKey); err != nil || !bytes.Equal(again.Raw, c.Raw) {
		t.Fatalf("an unchanged certificate has other bytes: %v", err)
	}

	next := c.Successor()
	for _, edit := range []struct {
		list  List
		texts []string
	}{
		{Hosts, []string{"A.Example", "DNS:bücher.example", "pki@bücher.example"}}, {Permitted, nil}, {Excluded, []string{"2001:db8::/32", "@example.org"}},
		{PolicyIDs, []string{"anyPolicy"}}, {CRLs, []string{"ldap:///CN=a,DC=example?x"}}, {OCSPURLs, nil},
	} {
		var err error
		if next.Extensions, err = edit.list.Set(next.Extensions, edit.texts); err != nil {
			t.Fatal(err)
		}
	}

	signed, err := next.Sign(key, c.PublicKey)
	if err != nil {
		t.Fatal(err)
	}

	x, err := x509.ParseCertificate(signed.Raw)
	if err != nil {
		t.Fatal(err)
	}

	got := slices.Concat(x.DNSNames, x.EmailAddresses, x.PermittedDNSDomains, x.ExcludedEmailAddresses,
		[]string{x.ExcludedIPRanges[0].String(), x.Policies[0].String()}, x.CRLDistributionPoints, x.OCSPServer, x.IssuingCertificateURL)
	want := []string{
		"a.example", "odd name", "xn--bcher-kva.example", "pki@xn--bcher-kva.example", "example.org", "2001:db8::/32",
		"2.5.29.32.0", "ldap:///CN=a,DC=example?x", "http://example/a.crt",
	}
	if !slices.Equal(got, want) || len(x.IPAddresses)+len(x.URIs)+len(x.PermittedIPRanges) > 0 {
		t.Errorf("got %q, want %q", got, want)
	}

	for text, list := range map[string]List{
		"https://x/":    Hosts,
		"a..b":          Hosts,
		"10.0.0.0/8":    Hosts,
		"ü@example":     Hosts,
		"10.0.0.1/8":    Permitted,
		"10.0.0.1":      Permitted,
		"*.example":     Permitted,
		"1.x":           PolicyIDs,
		"example/a.crl": CRLs,
		"javascript:x":  OCSPURLs,
	} {
		if _, err := list.Set(nil, []string{text}); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestExceeds(t *testing.T) {
	ca := &Certificate{}
	ca.Extensions, _ = Permitted.Set(nil, []string{"example.com", ".example.org", "10.0.0.0/8", "email:example.com", "URI:.example.com"})
	ca.Extensions, _ = Excluded.Set(ca.Extensions, []string{"secret.example.com", "10.9.0.0/16"})
	for host, allowed := range map[string]bool{
		"example.com": true, "a.b.example.com": true, "badexample.com": false, "example.org": false, "a.example.org": true, "*.example.org": true,
		"a.secret.example.com": false, "*.example.com": false, "10.1.2.3": true, "10.9.0.1": false, "11.0.0.1": false, "::1": false,
		"a@example.com": true, "a@mail.example.com": false, "URI:https://a.example.com:1/x": true, "URI:https://example.com/": false,
	} {
		c := &Certificate{}
		c.Extensions, _ = Hosts.Set(nil, []string{host})
		if e := c.Exceeds(ca); (len(e.Outside) == 0) != allowed {
			t.Errorf("%s: %+v", host, e)
		}
	}

	named := &Certificate{Subject: dn(rdn(CommonName, asn1.UTF8String, "www.example.net"), rdn(emailAddress, asn1.IA5String, "a@example.net"))}
	named.Extensions, _ = Permitted.Set(nil, []string{"10.0.0.0/7", "10.1.0.0/16"})
	if e := named.Exceeds(ca); !slices.Equal(e.Outside, []string{"DNS:www.example.net", "email:a@example.net"}) ||
		!slices.Equal(e.Wider, []string{"IP:10.0.0.0/7"}) {
		t.Errorf("names in the subject: %+v", e)
	}
}

// FuzzContents reads anything as a certificate and a request. What parses can be described, compared and encoded again.
func FuzzContents(f *testing.F) {
	c, key := sample(f)
	request, err := c.Request(key)
	if err != nil {
		f.Fatal(err)
	}

	f.Add(c.Raw)
	f.Add(request)
	f.Fuzz(func(t *testing.T, der []byte) {
		c, err := Parse(der)
		if r, notRequest := ParseRequest(der); notRequest == nil {
			c = &Certificate{Subject: r.Subject, Issuer: r.Subject, Serial: new(big.Int), PublicKey: r.PublicKey, Extensions: r.Extensions}
		} else if err != nil {
			return
		}

		c.Describe()
		c.Exceeds(c)
		c.Content()
		DescribeKey(c.PublicKey)
		ChooseAlgorithm(c.PublicKey, c.Algorithm)
		if got := c.Subject.With(CommonName, "x").CommonName(); got != "x" {
			t.Errorf("the new common name of %s is %q", c.Subject, got)
		}

		for _, l := range []List{Hosts, Permitted, Excluded, PolicyIDs, CRLs, IssuerURLs, OCSPURLs} {
			if same, err := l.Set(c.Extensions, l.Get(c.Extensions)); err != nil || !bytes.Equal(same.der(), c.Extensions.der()) {
				t.Errorf("setting %q again changes the extensions: %v", l.Get(c.Extensions), err)
			}
		}
	})
}
