//go:build !race

package fsm_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha512"
	"crypto/x509"
	"sync"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// The identities of other tests are random. These are the same in each run, and so are the states that contain them.

var fixedIdentities sync.Map

func fixedIdentity(name string) *x509.Certificate {
	if c, known := fixedIdentities.Load(name); known {
		return c.(*x509.Certificate)
	}
	scalar := sha512.Sum512([]byte(name))
	sample := SampleIdentity(name)
	key := certain(ecdsa.ParseRawPrivateKey(elliptic.P521(), append(make([]byte, 2), scalar[:]...)))
	template := &x509.Certificate{SerialNumber: sample.SerialNumber, Subject: sample.Subject, NotAfter: sample.NotAfter}
	der := certain(x509.CreateCertificate(nil, template, template, key.Public(), key)) // without randomness, as in RFC 6979
	c := certain(x509.ParseCertificate(der))
	fixedIdentities.Store(name, c)
	return c
}

func fixedNode(name string) model.Node {
	n := SampleNode(name)
	identity := fixedIdentity(name)
	n.Key = model.KeyHash(identity)
	n.Identity = identity.Raw
	return n
}

func fixedRecoveryCode(name, replaces string) *commands.SetRecoveryCode {
	c := SampleRecoveryCode(name, replaces)
	c.Owner = model.CertificateHash(fixedIdentity("owner").Raw)
	return c
}

func certain[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
