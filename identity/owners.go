package identity

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
)

// MadeBy checks that the owner key of poc has signed c, regardless of validity periods.
func MadeBy(c, poc *x509.Certificate) error {
	if !bytes.Equal(c.RawIssuer, poc.RawSubject) {
		return fmt.Errorf("it was issued by %q", c.Issuer)
	}
	if c.CheckSignatureFrom(poc) != nil {
		return errors.New("another owner key of the same name has signed it")
	}
	return nil
}

// OwnerOf returns the owner that has certified pic, or the first one where none has.
func OwnerOf(pic *x509.Certificate, owners []*x509.Certificate) *x509.Certificate {
	for _, poc := range owners {
		if MadeBy(pic, poc) == nil {
			return poc
		}
	}
	return owners[0]
}
