package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"
)

func TestCRLWithUnknownExtension(t *testing.T) {
	now := time.Now()
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "CA"}, SubjectKeyId: []byte{1}, KeyUsage: x509.KeyUsageCRLSign}
	private := func(critical bool) []pkix.Extension {
		return []pkix.Extension{{Id: []int{1, 2, 3}, Critical: critical, Value: []byte{5, 0}}}
	}

	for _, c := range []struct {
		list, entry bool
		want        OID
	}{{false, false, ""}, {true, false, "1.2.3"}, {false, true, "1.2.3"}} {
		der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: now, NextUpdate: now.Add(time.Hour),
			ExtraExtensions:           private(c.list),
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(2), RevocationTime: now, ExtraExtensions: private(c.entry)}},
		}, ca, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
		if err != nil {
			t.Fatal(err)
		}
		if l, err := ParseCRL(der); err != nil || l.Unknown != c.want {
			t.Errorf("%+v: got %+v, %v", c, l, err)
		}
	}
}
