// Package samples has the fixtures that the tests of the state machine share with those of package cluster. It cannot use the types
// of package fsm, whose own tests import it.
package samples

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"sync"
	"time"
)

// Epoch is when test histories begin.
var Epoch = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// PasswordHash is the hash of no known password. Its proof has only zeros: see FirstKey.
const PasswordHash = "$argon2id$v=19$m=65536,t=3,p=1$c2FsdHNhbHQ$A39GCKZyBHNOLZd2Hcud/A"

// InviteHash returns the hash of the nth invitation.
func InviteHash(n int) string { return fmt.Sprintf("%064x", n) }

var (
	identitiesMu sync.Mutex
	identities   = make(map[string]*x509.Certificate)
)

// Identity makes a self-signed P-521 certificate for name, once.
func Identity(name string) *x509.Certificate {
	identitiesMu.Lock()
	defer identitiesMu.Unlock()
	if cert, ok := identities[name]; ok {
		return cert
	}

	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		panic(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: Epoch.AddDate(10, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}

	identities[name] = cert
	return cert
}
