package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"
)

// An outsideRoot is a CA that the cluster does not hold.
type outsideRoot struct {
	crlBench
	certificate *x509.Certificate
	key         ed25519.PrivateKey
}

func newOutsideRoot(b crlBench) outsideRoot {
	public, key, _ := ed25519.GenerateKey(nil)
	r := outsideRoot{crlBench: b, key: key}
	r.certificate = r.certify(1, "Root", public)
	return r
}

// certify returns the certificate of a CA. The first one is that of the root itself.
func (r outsideRoot) certify(serial int64, name string, public any) *x509.Certificate {
	c := &x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(5, 0, 0), KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	issuer := c
	if r.certificate != nil {
		issuer = r.certificate
		c.CRLDistributionPoints = []string{"http://pki.example.com/root.crl"}
	}

	der, err := x509.CreateCertificate(rand.Reader, c, issuer, public, r.key)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		r.Fatal(err)
	}
	return c
}

// publish writes root.crl, which was signed 100 days before it expires. A higher number needs a later expiry.
func (r outsideRoot) publish(number int64, daysLeft int, entries ...x509.RevocationListEntry) {
	next := time.Now().AddDate(0, 0, daysLeft)
	list := &x509.RevocationList{Number: big.NewInt(number), ThisUpdate: next.AddDate(0, 0, -100), NextUpdate: next, RevokedCertificateEntries: entries}
	der, err := x509.CreateRevocationList(rand.Reader, list, r.certificate, r.key)
	if err != nil {
		r.Fatal(err)
	}
	r.save("root.crl", string(der))
}

func TestWatchedCRL(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	root := newOutsideRoot(b)
	b.run("keys create CA sub --purpose ca")
	block, _ := pem.Decode([]byte(b.run("keys request CA sub --purpose ca --name Sub")))
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}

	const watch = "keys crl watch CA @root.crl"
	root.publish(1, -1)
	b.refuses(watch, "knows no certificate")

	sub := root.certify(7, "Sub", request.PublicKey)
	asPEM := func(c *x509.Certificate) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	b.save("sub.pem", asPEM(sub)+asPEM(root.certificate))
	b.run("keys import-certificate CA sub @sub.pem")
	b.run("keys sign-request CA sub @leaf.csr --purpose tls")
	b.n.finds("the CRL of CN=Root has expired", "", b.args(watch)...)
	b.run("alerts", "(CRL) of CN=Root expired")

	root.publish(3, 20)
	b.run(watch, "a new CRL is due")
	b.run("alerts", "(CRL) of CN=Root expires")

	root.publish(2, 10)
	b.refuses(watch, "knows a later CRL")
	newOutsideRoot(b).publish(4, 90)
	b.refuses(watch, "was not signed with the key")
	b.refuses("keys crl watch CA http://127.0.0.1:1/root.crl", "allowed_addresses")

	root.publish(4, 90, x509.RevocationListEntry{SerialNumber: sub.SerialNumber, ReasonCode: 2, RevocationTime: time.Now().AddDate(0, 0, -20)})
	b.run(watch+" --check=false", "revokes 1 certificate of the slot")
	b.n.wait("the node has reported the key's certificate", func() bool {
		return strings.Contains(b.run("keys crl watch CA --check=false -o json"), "in_use")
	})
	b.n.finds("has revoked the current certificate of the key sub", "", b.args(watch)...)
	b.run("keys crl list", "CN=Root")
	b.run("alerts", "The certificate of key sub in slot CA was revoked", "The key is compromised")
	b.run("certificates", "issuer-revoked")

	b.run("keys crl watch CA --stop CN=Root")
	b.run("keys crl watch CA", "No CRL is watched")
	b.refuses("keys sign-request CA sub @leaf.csr --purpose tls", "signs no certificates")
	b.refuses("keys request CA sub", "this key was compromised")
}
