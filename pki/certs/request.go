package certs

import (
	"crypto"
	"encoding/pem"
	"errors"
	"math/big"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// The attributes in which a request asks for extensions: that of PKCS #9, and the one that older Windows versions write.
const (
	extensionRequest   OID = "1.2.840.113549.1.9.14"
	microsoftExtension OID = "1.3.6.1.4.1.311.2.1.14"
)

// A Request is a certificate request (PKCS #10).
type Request struct {
	Subject    Name
	PublicKey  []byte // SubjectPublicKeyInfo
	Extensions Extensions

	info, algorithm, signature []byte
}

// ParseRequest reads a request in DER.
func ParseRequest(der []byte) (*Request, error) {
	malformed := errors.New("not a certificate request in DER")
	r := &Request{}
	var ok bool
	if r.info, r.algorithm, r.signature, ok = readSigned(der); !ok {
		return nil, malformed
	}

	var attributes cryptobyte.String
	info := contents(r.info)
	if !info.SkipASN1(asn1.INTEGER) || !readName(&info, &r.Subject) || !info.ReadASN1Element((*cryptobyte.String)(&r.PublicKey), asn1.SEQUENCE) ||
		!info.ReadOptionalASN1(&attributes, nil, tagged(0)) || !info.Empty() {
		return nil, malformed
	}

	all, ok := elements(attributes)
	for _, a := range all {
		if id := firstOID(a); id == extensionRequest || id == microsoftExtension {
			_, set := first(a)
			value := contents(set)
			ok = ok && readExtensions(&value, &r.Extensions)
		}
	}

	if !ok {
		return nil, malformed
	}
	return r, nil
}

// CheckSignature verifies that the holder of the request's key has signed it.
func (r *Request) CheckSignature() error {
	return Verify(r.algorithm, r.PublicKey, r.info, r.signature)
}

// Request returns a signed request (DER) for the certificate's subject, key and extensions.
func (c *Certificate) Request(signer crypto.Signer) ([]byte, error) {
	var attribute []byte
	if len(c.Extensions) > 0 {
		attribute = encode(asn1.SEQUENCE, extensionRequest.der(), encode(asn1.SET, c.Extensions.der()))
	}
	info := encode(asn1.SEQUENCE, encodeInteger(new(big.Int)), c.Subject, c.PublicKey, encode(tagged(0), attribute))
	return sign(info, c.Algorithm, signer, c.PublicKey)
}

// RequestPEM returns a request as text.
func RequestPEM(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
}
