package base

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/people"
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

// readSmall reads a file of at most a megabyte.
func readSmall(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	const most = 1 << 20
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && len(b) > most {
		err = fmt.Errorf("%s is too large for a certificate", file)
	}
	return b, err
}

// ReadClientCertificate reads the file of a client certificate.
func ReadClientCertificate(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, people.MaxCertificate+1))
	if err == nil {
		_, err = people.ReadCertificate(b) // a private key by mistake goes nowhere
	}
	return b, err
}
