package pubkey

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"math/big"
	"testing"
)

// TestUseOfCertificate: what crypto/x509 writes, and old certificates without extensions.
func TestUseOfCertificate(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		x509.Certificate
		want Use
	}{
		"a root":                 {x509.Certificate{IsCA: true, BasicConstraintsValid: true}, Use{CA: true}},
		"an intermediate":        {x509.Certificate{IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true}, Use{CA: true}},
		"one with a longer path": {x509.Certificate{IsCA: true, BasicConstraintsValid: true, MaxPathLen: 3}, Use{CA: true}},
		"a server":               {x509.Certificate{BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, Use{}},
		"an OCSP responder":      {x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageOCSPSigning}}, Use{OCSP: true}},
		"one that says nothing":  {x509.Certificate{}, Use{}},
		"a CA that signs OCSP too": {x509.Certificate{IsCA: true, BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageOCSPSigning}},
			Use{true, true}},
	} {
		c.SerialNumber = big.NewInt(1)
		der, err := x509.CreateCertificate(rand.Reader, &c.Certificate, &c.Certificate, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := UseOfCertificate(der); got != c.want || err != nil {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}

	for _, der := range [][]byte{nil, {0x30, 0}, []byte("no certificate")} {
		if _, err := UseOfCertificate(der); err == nil {
			t.Errorf("%x is taken for a certificate", der)
		}
	}
}
