package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"sync"
	"time"
)

// maxVerified is several times the certificates of the largest cluster.
const maxVerified = 4096

// A verifiedPairs remembers the certificates that have passed a check against an owner certificate. Nodes check the same few for
// each connection, package and signature, and P-521 takes milliseconds.
type verifiedPairs struct {
	mu    sync.Mutex
	pairs map[[2][sha256.Size]byte]bool
}

var signedByOwner, validUnderOwner verifiedPairs

// check calls verify, unless that has succeeded for the same bytes. Its result must depend on nothing else.
func (v *verifiedPairs) check(c, owner *x509.Certificate, verify func() error) error {
	pair := [2][sha256.Size]byte{sha256.Sum256(c.Raw), sha256.Sum256(owner.Raw)}
	v.mu.Lock()
	known := v.pairs[pair]
	v.mu.Unlock()

	if known {
		return nil
	}
	// A certificate without Raw is not identified by the hash, so its result is not remembered.
	if err := verify(); err != nil || len(c.Raw) == 0 || len(owner.Raw) == 0 {
		return err
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	if v.pairs == nil || len(v.pairs) >= maxVerified {
		v.pairs = map[[2][sha256.Size]byte]bool{}
	}
	v.pairs[pair] = true
	return nil
}

// verifyIdentity verifies the chain of an identity certificate. While both certificates are valid, the result does not depend on the time.
func verifyIdentity(pic, poc *x509.Certificate, now time.Time) error {
	verify := func() error {
		roots := x509.NewCertPool()
		roots.AddCert(poc)
		_, err := pic.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		return err
	}
	if checkTime("", pic, now) != nil || checkTime("", poc, now) != nil {
		return verify()
	}
	return validUnderOwner.check(pic, poc, verify)
}
