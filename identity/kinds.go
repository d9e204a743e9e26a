package identity

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/pki/certs"
)

// The first bytes of the content of some DER structures.
var (
	beginsPKCS7  = []byte{0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x07} // an object identifier below pkcs-7
	beginsPKCS12 = []byte{0x02, 0x01, 0x03, 0x30}                                     // version 3 and a sequence (RFC 7292)
	beginsKey0   = []byte{0x02, 0x01, 0x00}                                           // PKCS #1 and #8
	beginsKey1   = []byte{0x02, 0x01, 0x01}                                           // RFC 5915 and 5958
)

// classify labels an object by its content: programs label requests "NEW CERTIFICATE REQUEST", and "certutil -encode" calls
// everything a certificate. PKCS #7 becomes the certificates in it.
func classify(b *pem.Block) ([]*pem.Block, error) {
	if strings.HasSuffix(b.Type, typePrivateKey) || strings.HasSuffix(b.Type, "PARAMETERS") { // those of a curve can begin like a key
		return []*pem.Block{b}, nil
	}

	content := b.Bytes
	var outer asn1.RawValue
	if _, err := asn1.Unmarshal(b.Bytes, &outer); err == nil {
		content = outer.Bytes
		if b.Type == "TRUSTED CERTIFICATE" { // OpenSSL adds for what it is trusted
			b.Bytes = outer.FullBytes
		}
	} else if len(content) > 2 {
		content = content[2:]
	}

	switch {
	case bytes.HasPrefix(content, beginsPKCS7):
		return parsePKCS7(b.Bytes)
	case bytes.HasPrefix(content, beginsPKCS12):
		return nil, ErrPKCS12
	case bytes.HasPrefix(content, beginsKey0), bytes.HasPrefix(content, beginsKey1):
		b.Type = typePrivateKey
	default:
		b.Type = kindOf(b)
	}

	return []*pem.Block{b}, nil
}

func kindOf(b *pem.Block) string {
	if _, err := certs.Parse(b.Bytes); err == nil { // including one that crypto/x509 refuses; its parser reports that later
		return typeCertificate
	}
	if _, err := x509.ParseCertificateRequest(b.Bytes); err == nil {
		return typeRequest
	}
	if _, err := x509.ParseRevocationList(b.Bytes); err == nil {
		return typeCRL
	}
	if _, err := x509.ParsePKIXPublicKey(b.Bytes); err == nil {
		return typePublicKey
	}

	var encrypted struct { // RFC 5958, section 3
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	if _, err := asn1.Unmarshal(b.Bytes, &encrypted); err == nil {
		return "ENCRYPTED " + typePrivateKey
	}
	if strings.HasSuffix(b.Type, typeRequest) { // damaged; its parser reports that later
		return typeRequest
	}
	return b.Type
}

// ErrPKCS7 matches the errors for a PKCS #7 file without usable certificates.
var ErrPKCS7 = errors.New("unusable PKCS #7 file")

func parsePKCS7(der []byte) ([]*pem.Block, error) {
	found, err := certs.InPKCS7(der)
	if err != nil {
		return nil, errs.Mark(ErrPKCS7, "the PKCS #7 file cannot be read: %w", err)
	}
	if len(found) == 0 {
		return nil, errs.Mark(ErrPKCS7, "this PKCS #7 file contains no certificate: export the certificate again")
	}

	var named []*x509.Certificate // only to put them in order
	for _, der := range found {
		c, err := certs.Parse(der)
		if err != nil {
			return nil, errs.Mark(ErrPKCS7, "a certificate in the PKCS #7 file is damaged: get the file again")
		}
		named = append(named, &x509.Certificate{Raw: der, RawSubject: c.Subject, RawIssuer: c.Issuer})
	}

	var list []*pem.Block
	for _, c := range issuersLast(named) {
		list = append(list, &pem.Block{Type: typeCertificate, Bytes: c.Raw})
	}
	return list, nil
}

// issuersLast puts each certificate before its issuer, by their names. PKCS #7 has them in no order.
func issuersLast(all []*x509.Certificate) []*x509.Certificate {
	rest := slices.Clone(all)
	ordered := []*x509.Certificate(nil)
	for len(rest) > 0 {
		i := max(0, slices.IndexFunc(rest, func(c *x509.Certificate) bool { return !Issued(c, rest) }))
		ordered = append(ordered, rest[i])
		rest = slices.Delete(rest, i, i+1)
	}
	return ordered
}

// Issued reports whether one of several certificates names c as its issuer, and not itself.
func Issued(c *x509.Certificate, all []*x509.Certificate) bool {
	return slices.ContainsFunc(all, func(o *x509.Certificate) bool {
		return bytes.Equal(o.RawIssuer, c.RawSubject) && !bytes.Equal(o.RawIssuer, o.RawSubject)
	})
}
