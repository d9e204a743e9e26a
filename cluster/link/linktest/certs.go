package linktest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net/url"
	"testing"
	"time"
)

// A Signer is a certificate with its key.
type Signer struct {
	Cert *x509.Certificate
	Key  *ecdsa.PrivateKey
}

// Sign creates a certificate from template, signed by parent (nil: self-signed).
func Sign(t testing.TB, template *x509.Certificate, curve elliptic.Curve, parent *Signer) *Signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if template.SerialNumber, err = rand.Int(rand.Reader, big.NewInt(1<<62)); err != nil {
		t.Fatal(err)
	}
	if template.NotBefore.IsZero() {
		template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	}
	issuer, issuerKey := template, crypto.Signer(key)
	if parent != nil {
		issuer, issuerKey = parent.Cert, parent.Key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), issuerKey)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &Signer{cert, key}
}

// NewOwner creates an owner certificate (POC).
func NewOwner(t testing.TB) *Signer {
	return Sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "owner"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign}, elliptic.P521(), nil)
}

// NewIdentity creates an identity certificate (PIC).
func (owner *Signer) NewIdentity(t testing.TB, name string) *Signer {
	return Sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign}, elliptic.P521(), owner)
}

// NewLeaf creates a leaf certificate for node in cluster c1. change may modify its template.
func (identity *Signer) NewLeaf(t testing.TB, node string, change func(*x509.Certificate)) *tls.Certificate {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: node},
		URIs:        []*url.URL{{Scheme: "keyferry", Opaque: "c1/" + node}},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if change != nil {
		change(template)
	}
	leaf := Sign(t, template, elliptic.P256(), identity)
	return &tls.Certificate{Certificate: [][]byte{leaf.Cert.Raw, identity.Cert.Raw}, PrivateKey: leaf.Key, Leaf: leaf.Cert}
}
