package issuing

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// firstIn has crypto/x509 read the first certificate in a text.
func firstIn(t *testing.T, text string) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode([]byte(text))
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// certify carries out an order that replaces whatever certificate the key has.
func (i *Issuing) certify(t *testing.T, key string, o CertifyRequest) (Plan, error) {
	t.Helper()
	if chain := i.status(t, key).Chain; len(chain) > 0 {
		o.Replaces = chain[0].SHA256
	}
	if o.IssuerKey != "" {
		o.IssuerSlot = "CA"
	}
	return i.Certify(t.Context(), nodetest.Console, "CA", key, o)
}

func (i *Issuing) certified(t *testing.T, key string, o CertifyRequest) (Plan, *x509.Certificate) {
	t.Helper()
	plan, err := i.certify(t, key, o)
	if err != nil {
		t.Fatal(err)
	}
	return plan, firstIn(t, i.status(t, key).Chain[0].PEM)
}

func (p Plan) changes() (names []string) {
	for _, part := range p.Parts {
		if part.Changed {
			names = append(names, part.Name)
		}
	}
	return names
}

func (r Remarks) text() string { return strings.Join(slices.Concat(r.Warnings, r.Notes), "\n") }

// TestPreviewIsWhatIsSigned signs only what a preview showed, and records all of it.
func TestPreviewIsWhatIsSigned(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	web := i.made(t, NewKey{Label: "web", Kind: model.UseOther})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	o := CertifyRequest{CertificateSpec: CertificateSpec{Use: ForTLS, Organization: "a | Type: x"}, IssuerSlot: "CA", IssuerKey: root}
	for _, name := range strings.Fields("a b c d e f g h i j k l m n o p q r s t u v w x y z") {
		o.Hosts = append(o.Hosts, name+".example.com")
	}

	entries := len(i.h.State().Audit)
	plan, err := i.Preview(t.Context(), nodetest.Console, "CA", web, o)
	if err != nil || len(i.status(t, web).Chain) > 0 || len(i.h.State().Audit) != entries {
		t.Fatalf("a preview did something: %v", err)
	}

	o.Planned = plan.Digest
	for name, change := range map[string]func(*CertifyRequest){
		"host":   func(o *CertifyRequest) { o.Hosts = append(slices.Clone(o.Hosts), "*.example.com") },
		"days":   func(o *CertifyRequest) { o.Days = 398 },
		"CRL":    func(o *CertifyRequest) { o.CRLs = []string{"http://example.com/a.crl"} },
		"issuer": func(o *CertifyRequest) { o.IssuerKey = "" },
	} {
		other := o
		change(&other)
		if _, err := i.certify(t, web, other); !errors.Is(err, model.Changed) {
			t.Errorf("with another %s: %v", name, err)
		}
	}

	_, c := i.certified(t, web, o)
	var records []model.Entry
	for _, e := range i.h.State().Audit[entries:] {
		if e.Act == "certificate.issue" {
			records = append(records, e)
		}
	}

	if len(records) != 2 || !strings.Contains(records[1].Detail, c.SerialNumber.Text(16)) ||
		!strings.Contains(records[1].Detail, c.NotBefore.Format("2006-01-02T15:04:05Z")) {
		t.Fatalf("recorded as %+v", records)
	}

	_, parts := PartsIn(records[0].Act, records[0].Detail)
	if len(parts) != len(plan.Parts)+1 || !strings.Contains(parts[2].String(), "DNS:z.example.com") || !strings.Contains(records[0].Detail, root) {
		t.Errorf("the audit log has %s", records[0].Detail)
	}
}

// TestRenewalChangesWhatIsAsked renews an intermediate CA with limits and addresses.
func TestRenewalChangesWhatIsAsked(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	ca := i.made(t, NewKey{Label: "ca"})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root", Terms: Terms{PathLength: new(2)}}})
	terms := Terms{PathLength: new(1), Permitted: []string{"example.com"}, Excluded: []string{"10.0.0.0/8"}, Policies: []string{"1.3.6.1.4.1.32473.1"},
		CRLs: []string{"http://example.com/root.crl"}, IssuerURLs: []string{"http://example.com/root.crt"}, OCSPURLs: []string{"http://example.com/ocsp"}}
	_, first := i.certified(t, ca, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Issuing", Unit: "PKI", Days: 100,
		Terms: terms}, IssuerKey: root})
	lint(t, i.status(t, ca).Chain[0])
	if first.MaxPathLen != 1 || !first.PermittedDNSDomainsCritical ||
		len(first.ExcludedIPRanges)+len(first.Policies)+len(first.CRLDistributionPoints)+len(first.IssuingCertificateURL)+len(first.OCSPServer) != 5 {
		t.Errorf("the terms are not in %+v", first)
	}

	for _, c := range []struct {
		order   CertifyRequest
		changes string
		says    string
	}{
		{CertifyRequest{}, "Validity, Serial number", "If issued certificates name this CA's serial number"},
		{CertifyRequest{CertificateSpec: i.status(t, ca).Next, Serial: KeepSerial}, "Validity", "serial number is kept"},
		{CertifyRequest{CertificateSpec: CertificateSpec{Terms: Terms{Remove: []string{"crl_urls"}}}}, "Validity, Serial number, CRL addresses", ""},
		{CertifyRequest{CertificateSpec: CertificateSpec{Terms: Terms{PathLength: new(0)}}}, "Validity, Basic constraints, Serial number", "path length is reduced"},
		{CertifyRequest{CertificateSpec: CertificateSpec{Terms: Terms{Remove: []string{"organizational_unit"}}}},
			"Subject, Validity, Serial number", "The subject changes"},
		{CertifyRequest{CertificateSpec: CertificateSpec{Name: "ISSUING"}}, "Subject, Validity, Serial number", "spelled or encoded differently"},
		{CertifyRequest{CertificateSpec: CertificateSpec{Days: 5}}, "Validity, Serial number", "ends before the current one"},
		{CertifyRequest{SelfSigned: true}, "Validity, Issuer, Issuer's key identifier, Serial number", "addresses of its old issuer"},
	} {
		c.order.Confirm = true
		plan, _ := i.certified(t, ca, c.order)
		if got := strings.Join(plan.changes(), ", "); got != c.changes || !strings.Contains(plan.text(), c.says) {
			t.Errorf("%+v changes %s, and says\n%s", c.order, got, plan.text())
		}
	}
}

// TestRenewalWithoutTheIssuersKey refuses, and offers a request for the same contents.
func TestRenewalWithoutTheIssuersKey(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	elsewhere, _ := newIssuing(t)
	root := elsewhere.made(t, NewKey{Label: "root"})
	ca := i.made(t, NewKey{Label: "ca"})
	elsewhere.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	i.certified(t, i.made(t, NewKey{Label: "namesake"}), CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})

	var issued []*x509.Certificate
	for _, spec := range []CertificateSpec{{Use: ForCA, Name: "Issuing", Terms: Terms{Permitted: []string{"example.com"}}}, {}} {
		request, err := i.Request(t.Context(), nodetest.Console, "CA", ca, spec)
		if err != nil {
			t.Fatal(err)
		}

		s := Signing{Request: request, Use: ForCA, Days: 100, Copy: len(issued) > 0}
		if !s.Copy {
			s.PathLength = new(1)
			s.CRLs = []string{"http://example.com/root.crl"}
		}

		signed, err := elsewhere.SignRequest(t.Context(), nodetest.Console, "CA", root, s)
		chain := signed.Chain
		if err == nil {
			err = i.Import(t.Context(), nodetest.Console, "CA", ca, []byte(chain))
		}
		if err != nil {
			t.Fatal(err)
		}

		issued = append(issued, firstIn(t, chain))
		if _, err := i.certify(t, ca, CertifyRequest{}); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "keyferry keys request") {
			t.Errorf("a renewal here: %v", err)
		}
	}

	if a, b := issued[0], issued[1]; !bytes.Equal(a.RawSubject, b.RawSubject) || !reflect.DeepEqual(a.Extensions, b.Extensions) ||
		!slices.Equal(b.PermittedDNSDomains, []string{"example.com"}) {
		t.Errorf("%+v became %+v", a, b)
	}
}

// TestIssuersLimits tries what the CAs above do not allow.
func TestIssuersLimits(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	ca := i.made(t, NewKey{Label: "ca"})
	key := i.made(t, NewKey{Label: "key"})
	i.certified(t, root, CertifyRequest{
		CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root", Days: 100,
			Terms: Terms{PathLength: new(1), Permitted: []string{"example.com"}, Policies: []string{"1.2.3"}}},
	})

	plan, c := i.certified(t, ca, CertifyRequest{
		CertificateSpec: CertificateSpec{Use: ForCA, Name: "Issuing", Days: 7300,
			Terms: Terms{Permitted: []string{"com"}, Policies: []string{"1.2.4"}, CRLs: withCRL.CRLs}},
		IssuerKey: root,
	})
	for _, says := range []string{"valid for less than 7300 days", "permits DNS:com", "does not have the policy 1.2.4"} {
		if !strings.Contains(plan.text(), says) || !c.NotAfter.Equal(i.status(t, root).Chain[0].Until) {
			t.Errorf("valid until %s, and no %q in\n%s", c.NotAfter, says, plan.text())
		}
	}

	for says, o := range map[string]CertifyRequest{
		"CN=Root do not allow DNS:other.com": {CertificateSpec: CertificateSpec{Use: ForTLS, Hosts: []string{"a.example.com", "other.com"}}, IssuerKey: ca},
		"path length can be at most 0":       {CertificateSpec: CertificateSpec{Use: ForCA, Name: "x", Terms: Terms{PathLength: new(NoLimit)}}, IssuerKey: root},
		"may not certify other CAs":          {CertificateSpec: CertificateSpec{Use: ForCA, Name: "x", Terms: withCRL}, IssuerKey: ca},
		"only a CA certificate has a path":   {CertificateSpec: CertificateSpec{Use: ForCode, Name: "x", Terms: Terms{PathLength: new(0)}}, IssuerKey: ca},
		"only a CA certificate has name":     {CertificateSpec: CertificateSpec{Use: ForCode, Name: "x", Terms: Terms{Excluded: []string{"example"}}}, IssuerKey: ca},
		"serial number can only be kept":     {CertificateSpec: CertificateSpec{Use: ForCA, Name: "x"}, Serial: KeepSerial},
		`"subject" cannot be removed`:        {CertificateSpec: CertificateSpec{Use: ForCA, Name: "x", Terms: Terms{Remove: []string{"subject"}}}},
	} {
		if _, err := i.certify(t, key, o); !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
	}
}

// TestOperatorDecides signs a request that asks for more than it gets.
func TestOperatorDecides(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	root := i.made(t, NewKey{Label: "root"})
	i.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	subject := pkix.Name{
		ExtraNames: []pkix.AttributeTypeAndValue{
			{Type: asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}, Value: asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte("example")}},
			{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: asn1.RawValue{Tag: asn1.TagUTF8String, Bytes: []byte("www.example.com")}},
		},
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: subject,
		URIs:    []*url.URL{{Scheme: "spiffe", Host: "example"}},
		ExtraExtensions: []pkix.Extension{
			{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Value: []byte{0x30, 3, 1, 1, 0xff}},
			{Id: asn1.ObjectIdentifier{2, 5, 29, 14}, Value: []byte{4, 2, 0xca, 0xfe}},
			{Id: asn1.ObjectIdentifier{1, 2, 3}, Value: []byte{5, 0}}},
	}, key)
	if err != nil {
		t.Fatal(err)
	}

	request, _ := x509.ParseCertificateRequest(der)
	text := pem.EncodeToMemory(&pem.Block{Type: "NEW CERTIFICATE REQUEST", Bytes: der})
	for _, file := range [][]byte{
		der,
		text,
		[]byte(base64.StdEncoding.EncodeToString(der)),
		append([]byte("\ufeffPlease sign:\r\n"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n> "))...),
	} {
		signed, err := i.SignRequest(t.Context(), nodetest.Console, "CA", root, Signing{Request: file, Use: ForTLS, Hosts: []string{"a.example.com"}})
		if err != nil {
			t.Fatal(err)
		}
		c := firstIn(t, signed.Chain)
		if c.IsCA || len(c.URIs) > 0 || len(c.Extensions) != 6 || !bytes.Equal(c.RawSubject, request.RawSubject) ||
			!bytes.Equal(c.SubjectKeyId, []byte{0xca, 0xfe}) || signed.Plan.Subject != "CN=www.example.com,DC=example" {
			t.Errorf("issued %+v", c)
		}
		if said := signed.Plan.text(); !strings.Contains(said, "asks for a CA certificate") || !strings.Contains(said, "Extension 1.2.3") {
			t.Errorf("it says %s", said)
		}
	}

	if _, err := i.SignRequest(t.Context(), nodetest.Console, "CA", root, Signing{Request: der, Use: ForTLS, Copy: true}); Field(err) != "copy_extensions" {
		t.Errorf("copying the extensions of a CA into a server's certificate: %v", err)
	}

	inBER, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject:         subject,
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Value: []byte{0x30, 0x80, 1, 1, 0xff, 0, 0}}},
	}, key)
	if err != nil {
		t.Fatal(err)
	}
	if signed, err := i.SignRequest(t.Context(), nodetest.Console, "CA", root, Signing{Request: inBER, Use: ForTLS, Copy: true}); err != nil ||
		firstIn(t, signed.Chain).IsCA {
		t.Errorf("basic constraints in BER: %v", err)
	}

	for says, file := range map[string][]byte{
		"contains 2 requests":    slices.Concat(text, text),
		"contains a private key": slices.Concat(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte{1}})),
		"this is a certificate,": []byte(i.status(t, root).Chain[0].PEM),
		"cut off":                text[:200],
	} {
		if _, err := i.Sign(t.Context(), nodetest.Console, "CA", root, file, 0); !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
	}
}
