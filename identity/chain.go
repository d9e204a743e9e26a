package identity

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/internal/files"
)

// In this package, poc is the certificate of the cluster's owner, and pic is the identity certificate that the owner has signed for a node or
// device.

// ReadCertificate reads a file with a Keyferry certificate; see DecodeChain.
func ReadCertificate(path string) (*x509.Certificate, error) {
	chain, err := ReadChain(path)
	if err != nil {
		return nil, err
	}
	return chain[0], nil
}

// ReadOwner reads a file with an owner's certificate, alone or at the end of a chain.
func ReadOwner(path string) (*x509.Certificate, error) {
	chain, err := ReadChain(path)
	if err != nil {
		return nil, err
	}
	return chain[len(chain)-1], nil
}

// ReadChain reads a file with one or two Keyferry certificates; see DecodeChain.
func ReadChain(path string) ([]*x509.Certificate, error) { return readWith(path, DecodeChain) }

// DecodeChain reads one certificate, optionally followed by that of the owner who signed it. Longer chains are refused.
// The file may have any format that Certificates reads.
func DecodeChain(file []byte) ([]*x509.Certificate, error) {
	if len(file) > maxFile {
		return nil, fmt.Errorf("the file is too large for certificates: the limit is %d KiB", maxFile>>10)
	}

	all, err := Certificates(file)
	if err != nil {
		return nil, err
	}
	if len(all) > 2 {
		return nil, fmt.Errorf("the file contains %d certificates; at most 2 are allowed, that of a device and that of its owner", len(all))
	}
	if len(all) == 2 && (all[0].CheckSignatureFrom(all[1]) != nil || all[1].CheckSignatureFrom(all[1]) != nil) {
		return nil, errors.New("the second certificate is not that of the owner who signed the first")
	}
	return all, nil
}

// ReadRequest reads a file with a certificate request, and checks it.
func ReadRequest(path string) (*x509.CertificateRequest, error) { return readWith(path, DecodeRequest) }

// DecodeRequest reads a request, in PEM or DER, and checks it.
func DecodeRequest(file []byte) (*x509.CertificateRequest, error) {
	all, err := objectsOfType(typeRequest, file)
	if err != nil {
		return nil, err
	}
	if len(all) > 1 {
		return nil, fmt.Errorf("the file contains %d certificate requests: put each in its own file", len(all))
	}
	return ParseRequest(all[0])
}

// MadeBy checks that the owner key of poc has signed c, regardless of validity periods.
func MadeBy(c, poc *x509.Certificate) error {
	if !bytes.Equal(c.RawIssuer, poc.RawSubject) {
		return fmt.Errorf("it was issued by %q", c.Issuer)
	}
	if signedByOwner.check(c, poc, func() error { return c.CheckSignatureFrom(poc) }) != nil {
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

func readWith[T any](path string, decode func([]byte) (T, error)) (v T, err error) {
	b, err := files.Read(path, maxFile, "certificates")
	if err != nil {
		return v, err
	}
	if v, err = decode(b); err != nil {
		return *new(T), fmt.Errorf("%s: %w", path, err)
	}
	return v, nil
}
