package issuing

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pki/certs"
)

// signedOnToken signs a certificate with a key on the token, as another program would.
func (i *Issuing) signedOnToken(t *testing.T, key, by string, c, issuer *x509.Certificate) *x509.Certificate {
	t.Helper()
	subject, err := i.find(t.Context(), "CA", key)
	if err != nil {
		t.Fatal(err)
	}

	ca, err := i.find(t.Context(), "CA", by)
	if err != nil {
		t.Fatal(err)
	}

	signer, err := keyforms.Signer(ca.token, ca.key)
	if err != nil {
		t.Fatal(err)
	}

	public, _ := subject.key.PublicKey()
	c.SerialNumber = big.NewInt(1)
	c.NotBefore = time.Now().Add(-time.Hour)
	c.NotAfter = time.Now().AddDate(5, 0, 0)
	der, err := x509.CreateCertificate(rand.Reader, c, issuer, public, signer)
	if err != nil {
		t.Fatal(err)
	}
	return &x509.Certificate{Raw: der}
}

// TestImportWithAnotherSerial asks before a CA whose program names serial numbers gets a new one.
func TestImportWithAnotherSerial(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := newCA(t, "Root", nil)
	named := func(c *x509.Certificate) {
		e := certs.Authority{KeyID: root.cert.SubjectKeyId, Issuer: root.cert.RawIssuer, Serial: root.cert.SerialNumber}.Extension()
		c.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 35}, Value: e.Value}}
	}
	if !m.imports(m.signedBy(root, named), root.cert).SerialNamed {
		t.Error("nothing says that the serial number matters")
	}

	err := m.try(Consent{}, m.signedBy(root, named))
	if _, asks := errors.AsType[*Unconfirmed](err); !asks || !strings.Contains(err.Error(), "serial number") {
		t.Errorf("with a new serial number: %v", err)
	}
}

// TestOddRoots certifies roots that do not say in the usual way that they are CAs, below another root.
func TestOddRoots(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]*x509.Certificate{
		"key usage only": {KeyUsage: x509.KeyUsageCertSign},
		"true as 1":      {ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Critical: true, Value: []byte{0x30, 3, 1, 1, 1}}}},
	} {
		m := newImporter(t)
		c.Subject.CommonName = "Old root"
		m.imports(m.signedOnToken(t, m.key, m.key, c, c))
		root := m.made(t, NewKey{Label: "new root"})
		m.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "New root"}})
		if _, err := m.certify(t, m.key, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Terms: withCRL}, IssuerKey: root}); err != nil {
			t.Fatal(err)
		}
		if h, err := m.find(t.Context(), "CA", m.key); err != nil || len(h.chain) != 2 || keyforms.KindOf(h.key, h.certificatesWithID()) != model.UseCA {
			t.Errorf("%s: it is no CA below the new root: %v", name, err)
		}
	}
}

// TestIssuerStaysAnIssuer imports a chain whose issuer has the public key and the ID of another key on the token.
func TestIssuerStaysAnIssuer(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	server := m.made(t, NewKey{Label: "server", ID: "0b", Kind: model.UseOther})
	m.certified(t, server, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForTLS, Hosts: []string{"b.example.com"}}})
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "B"}, IsCA: true, BasicConstraintsValid: true, SubjectKeyId: []byte{0x0b}}
	s := m.imports(m.signedOnToken(t, m.key, server, &x509.Certificate{Subject: pkix.Name{CommonName: "a"}}, ca), m.signedOnToken(t, server, server, ca, ca))
	if got := m.status(t, server).Chain[0]; len(s.Chain) != 2 || got.CA {
		t.Errorf("the chain has %d certificates, and the other key has that of %s", len(s.Chain), got.Subject)
	}
}

// TestChainThatProgramsReject imports what another CA should not have signed, and the answer to another key's request.
func TestChainThatProgramsReject(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	root := m.made(t, NewKey{Label: "root"})
	other := m.made(t, NewKey{Label: "other"})
	_, ca := m.certified(t, root, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root", Terms: Terms{Permitted: []string{"example.com"}}}})
	server := func(key, host string) *x509.Certificate {
		return m.signedOnToken(t, key, root, &x509.Certificate{Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}}, ca)
	}

	outside := pemOf(server(m.key, "www.example.org"))
	if _, asks := errors.AsType[*Unconfirmed](m.Import(t.Context(), nodetest.Console, "CA", m.key, outside)); !asks {
		t.Error("the import needs no confirmation")
	}
	if err := m.ImportWith(t.Context(), nodetest.Console, "CA", m.key, outside, Consent{Confirm: true}); err != nil {
		t.Fatal(err)
	}

	if s := m.status(t, m.key); !strings.Contains(s.Problem, "do not allow DNS:www.example.org") {
		t.Errorf("the problem of the chain is %q", s.Problem)
	}
	if err := m.try(Consent{}, ca, server(other, "other.example.com")); err == nil || !strings.Contains(err.Error(), "for another key: CN=other.example.com") {
		t.Errorf("another server's certificate with the chain: %v", err)
	}
}
