package base

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/access/people"
)

// ReadCertificates reads a file with certificates; none when there is no file.
func ReadCertificates(file string) ([]*x509.Certificate, error) {
	if file == "" {
		return nil, nil
	}
	b, err := readSmall(file)
	if err != nil {
		return nil, err
	}
	all, err := identity.Certificates(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return all, nil
}

// ReadOwner reads the certificate of an owner, also from the chain of a node; nil when there is no file.
func ReadOwner(file string) (*x509.Certificate, error) {
	all, err := ReadCertificates(file)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	byItself := func(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }
	return all[max(0, slices.IndexFunc(all, byItself))], nil
}

// readSmall reads a file with certificates.
func readSmall(file string) ([]byte, error) { return files.Read(file, 1<<20, "a certificate") }

// ReadClientCertificate reads the file of a client certificate.
func ReadClientCertificate(path string) ([]byte, error) {
	b, err := readSmall(path)
	if err == nil {
		_, err = people.ReadCertificate(b) // a private key by mistake goes nowhere
	}
	return b, err
}
