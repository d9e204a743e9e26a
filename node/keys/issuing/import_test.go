package issuing

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// An otherCA is one outside of the cluster.
type otherCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCA(t *testing.T, name string, by *otherCA) *otherCA {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ca := &otherCA{key: key}
	template := &x509.Certificate{
		SerialNumber:          identity.SerialNumber(),
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().AddDate(5, 0, 0),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	if by == nil {
		by = &otherCA{template, key}
	}
	ca.cert = by.sign(t, template, &key.PublicKey)
	return ca
}

func (ca *otherCA) sign(t *testing.T, template *x509.Certificate, public any) *x509.Certificate {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, public, ca.key)
	if err != nil {
		t.Fatal(err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func pemOf(list ...*x509.Certificate) []byte {
	var b bytes.Buffer
	for _, c := range list {
		pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
	}
	return b.Bytes()
}

// TestImport has other CAs sign a request, and brings back what they might send.
func TestImport(t *testing.T) {
	t.Parallel()
	i, _ := newIssuing(t)
	key := i.made(t, NewKey{Label: "tls"})
	der, err := i.Request(t.Context(), nodetest.Console, "CA", key, CertificateSpec{Use: ForTLS, Name: "Server", Hosts: []string{"a.example"}})
	if err != nil {
		t.Fatal(err)
	}

	request, err := x509.ParseCertificateRequest(der)
	if err != nil || request.CheckSignature() != nil || request.Subject.String() != "CN=Server" ||
		strings.Join(request.DNSNames, "") != "a.example" || len(request.Extensions) != 4 {
		t.Fatalf("request: %v, %+v", err, request)
	}
	if s := i.status(t, key); !s.Waits || s.Next.Name != "Server" {
		t.Errorf("the request is forgotten: %+v", s)
	}

	root := newCA(t, "Root", nil)
	middle := newCA(t, "Middle", root)
	leaf := func(change func(*x509.Certificate)) *x509.Certificate {
		c := &x509.Certificate{
			SerialNumber: identity.SerialNumber(),
			Subject:      request.Subject,
			NotBefore:    time.Now().Add(-time.Hour),
			NotAfter:     time.Now().AddDate(1, 0, 0),
		}
		change(c)
		return middle.sign(t, c, request.PublicKey)
	}

	good := leaf(func(*x509.Certificate) {})
	other := newCA(t, "Other", nil)
	for name, c := range map[string]struct {
		file []byte
		says string
	}{
		"nothing":       {nil, "empty"},
		"request":       {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), "use the file that you got back"},
		"other key":     {pemOf(root.cert, other.cert), "for another key"},
		"not yet valid": {pemOf(leaf(func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) })), "valid only from"},
		"broken chain":  {pemOf(good, newCA(t, "Middle", root).cert), "the chain is broken"},
	} {
		if err := i.Import(t.Context(), nodetest.Console, "CA", key, c.file); err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}

	bring := func(file []byte, length int, missing string) {
		t.Helper()
		if err := i.Import(t.Context(), nodetest.Console, "CA", key, file); err != nil {
			t.Fatal(err)
		}
		if s := i.status(t, key); len(s.Chain) != length || s.Missing != missing || s.Waits {
			t.Fatalf("%d certificates, missing %q, waits %v", len(s.Chain), s.Missing, s.Waits)
		}
	}

	bring(good.Raw, 1, "CN=Middle")
	bring(bytes.ReplaceAll(pemOf(middle.cert), []byte("\n"), []byte("\r\n")), 2, "CN=Root")
	bring(pemOf(root.cert, other.cert, good), 3, "")
	chain := i.status(t, key).ChainPEM()
	if left := LeftOut(pemOf(root.cert, other.cert, good), chain); !strings.Contains(left, `contains "CN=Other"`) || LeftOut(good.Raw, chain) != "" {
		t.Errorf("left out: %s", left)
	}

	newer := leaf(func(c *x509.Certificate) {
		c.NotBefore = time.Now()
		c.SerialNumber = big.NewInt(7)
	})
	bring(pemOf(newer), 3, "")
	if err := i.Import(t.Context(), nodetest.Console, "CA", key, pemOf(good)); err == nil || !strings.Contains(err.Error(), "already has a newer certificate") {
		t.Errorf("the old certificate: %v", err)
	}
	if s := i.status(t, key); s.Chain[0].Serial != "7" {
		t.Errorf("it has the certificate %s", s.Chain[0].Serial)
	}
}

// A program has stored a CA under the ID of the key. It keeps that ID and its label when the key gets a certificate from it.
func TestImportLeavesStoredIssuers(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	key := i.made(t, NewKey{Label: "tls", ID: "0c"})
	der, err := i.Request(t.Context(), nodetest.Console, "CA", key, CertificateSpec{Use: ForTLS, Name: "Server", Hosts: []string{"a.example"}})
	if err != nil {
		t.Fatal(err)
	}
	request, err := x509.ParseCertificateRequest(der)
	if err != nil {
		t.Fatal(err)
	}

	root := newCA(t, "Root", nil)
	template := &x509.Certificate{SerialNumber: identity.SerialNumber(), Subject: request.Subject, NotAfter: time.Now().AddDate(1, 0, 0)}
	leaf := root.sign(t, template, request.PublicKey)
	if err := token.StoreCertificates(t.Context(), []hsm.Certificate{{ID: []byte{0x0c}, Label: "my-root", DER: root.cert.Raw}}); err != nil {
		t.Fatal(err)
	}
	if err := i.Import(t.Context(), nodetest.Console, "CA", key, pemOf(leaf, root.cert)); err != nil {
		t.Fatal(err)
	}

	objects, err := token.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range objects.Certificates {
		names = append(names, fmt.Sprintf("%s %x", c.Label, c.ID))
	}
	slices.Sort(names)
	if got := strings.Join(names, ", "); got != "my-root 0c, tls 0c" {
		t.Errorf("the token has the certificates %s", got)
	}
}
