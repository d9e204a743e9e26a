package identity

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/internal/files"
)

// Authorities reads the certificates by which another program's server is verified.
func Authorities(path string) (*x509.CertPool, error) {
	const limit = 16 << 20 // a bundle of all public roots has 220 kB
	b, err := files.Read(path, limit, "certificates")
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if pool.AppendCertsFromPEM(PEM(b)) {
		return pool, nil
	}
	if _, err := Certificates(b); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return nil, fmt.Errorf("%s contains no certificate", path)
}

// KeyPair reads a certificate, with those of its issuers, and its key.
func KeyPair(certificate, key string) (tls.Certificate, error) {
	c, err := os.ReadFile(certificate)
	if err != nil {
		return tls.Certificate{}, err
	}

	k, err := os.ReadFile(key)
	if err != nil {
		return tls.Certificate{}, err
	}

	k = PEM(k)
	if bytes.Contains(k, []byte("ENCRYPTED "+typePrivateKey)) || bytes.Contains(k, []byte("Proc-Type: 4,ENCRYPTED")) {
		return tls.Certificate{}, fmt.Errorf(`the key in %s has a passphrase: save a copy without one, with "openssl pkey -in %[1]s -out NEW"`, key)
	}

	pair, err := tls.X509KeyPair(PEM(c), k)
	if err == nil {
		return pair, nil
	}
	if pair, err := tls.X509KeyPair(leafFirst(c), k); err == nil {
		return pair, nil
	}
	return pair, fmt.Errorf("%s and %s: %w", certificate, key, err)
}

// leafFirst returns the certificates of a file in the order that crypto/tls needs. Some CAs begin with the root.
func leafFirst(file []byte) []byte {
	found, _ := Objects(file)
	var all []*x509.Certificate
	for _, o := range found {
		if c, err := x509.ParseCertificate(o.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return EncodeCertificates(issuersLast(all)...)
}
