package keywrap

import (
	"bytes"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pemtext"
	"github.com/keyferry/keyferry/pki/pubkey"
)

var (
	errPrivate  = errors.New(`this file has a private key: use only the public key, which "openssl pkey -pubout" writes`)
	errNoPublic = errors.New("this file has no public key or certificate in PEM, DER or base64")
)

// A Recipient is the RSA public key of another system, for which keys are wrapped.
type Recipient struct {
	DER         []byte // SubjectPublicKeyInfo, encoded in the same way for each form of the file
	Bits        int
	Fingerprint string // see Fingerprint
}

// ParseRecipient reads an RSA public key of 2048 to 8192 bits, in any form that ParsePublic takes.
func ParseRecipient(file []byte) (Recipient, error) {
	public, err := ParsePublic(file)
	if err != nil {
		return Recipient{}, err
	}
	if len(public.Certificates) > 1 {
		return Recipient{}, errors.New("this file has several certificates: use only that of the recipient")
	}

	parsed, _ := x509.ParsePKIXPublicKey(public.DER)
	key, ok := parsed.(*rsa.PublicKey)
	switch {
	case !ok:
		return Recipient{}, errors.New("the recipient's key is no RSA key: get an RSA wrapping key from the other system")
	case key.N.BitLen() < 2048 || key.N.BitLen() > 8192 || key.N.BitLen()%8 != 0:
		return Recipient{}, fmt.Errorf("the recipient's RSA key has %d bits: use one with 2048, 3072 or 4096", key.N.BitLen())
	case key.E < 65537 || key.E%2 == 0 || key.N.Bit(0) == 0:
		return Recipient{}, errors.New("the recipient's RSA key is weak or damaged: use one with the public exponent 65537")
	}

	der, err := x509.MarshalPKIXPublicKey(key)
	return Recipient{DER: der, Bits: key.N.BitLen(), Fingerprint: Fingerprint(der)}, err
}

// Fingerprint returns the SHA-256 of a SubjectPublicKeyInfo, in hexadecimal.
func Fingerprint(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:])
}

// A Public is a public key, with the certificates of its file.
type Public struct {
	DER          []byte               // SubjectPublicKeyInfo
	Certificates []*certs.Certificate // in the order of the file
}

// Certifies reports whether a certificate is for the key.
func (p Public) Certifies(c *certs.Certificate) bool {
	return bytes.Equal(usualForm(c.PublicKey), p.DER)
}

// ParsePublic reads a public key (SubjectPublicKeyInfo or PKCS #1) or certificates, in PEM, DER, base64, hexadecimal or JSON. The key of a
// chain is that of its lowest certificate.
func ParsePublic(file []byte) (Public, error) {
	objects, err := publicObjects(file)
	if err != nil {
		return Public{}, err
	}

	var keys [][]byte
	var chain []*certs.Certificate
	for _, o := range objects {
		if key := publicKeyInfo(o.Bytes); key != nil {
			keys = append(keys, usualForm(key))
		} else if c, err := certs.Parse(o.Bytes); err == nil {
			chain = append(chain, c)
		} else if o.Type == "CERTIFICATE" || strings.HasSuffix(o.Type, "PUBLIC KEY") {
			return Public{}, pemtext.ErrDamaged
		}
	}

	switch {
	case len(keys) == 0 && len(chain) == 0:
		return Public{}, errNoPublic
	case len(keys) == 0:
		return Public{DER: usualForm(lowest(chain).PublicKey), Certificates: chain}, nil
	}

	public := Public{DER: keys[0]}
	if len(keys) > 1 || (len(chain) > 0 && !public.Certifies(lowest(chain))) {
		return Public{}, errors.New("this file has more than one key: use one with a single public key, or only certificates")
	}
	return public, nil
}

// publicObjects returns the objects in a file, unless one of them is a private key.
func publicObjects(file []byte) (objects []*pem.Block, err error) {
	if len(file) > MaxFile {
		return nil, fmt.Errorf("the file has more than %d KiB: use one with only the public key or its chain", MaxFile>>10)
	}

	if isJSON(file) {
		if file, err = keyInJSON(file); err != nil {
			return nil, err
		}
	}

	text := strings.TrimSpace(string(files.Decode(file)))
	if text == "" {
		return nil, errNoPublic
	}
	if der, ok := fromDigits(text); ok && certs.IsBinary(der) {
		file = der
	}

	objects, err = identity.Objects(file)
	isPrivate := func(o *pem.Block) bool { return strings.HasSuffix(o.Type, "PRIVATE KEY") }
	if slices.ContainsFunc(objects, isPrivate) {
		return nil, errPrivate
	}
	return objects, err
}

// usualForm expands the compressed point of an EC key, and names its curve, so that each key has one fingerprint.
func usualForm(info []byte) []byte {
	if key, err := pubkey.OfInfo(info); err == nil && key.Type == pubkey.EC {
		return key.DER()
	}
	return info
}

// publicKeyInfo returns a public key as SubjectPublicKeyInfo, or nil if der is none.
func publicKeyInfo(der []byte) []byte {
	if key, err := x509.ParsePKCS1PublicKey(der); err == nil {
		info, _ := x509.MarshalPKIXPublicKey(key)
		return info
	}

	var parts []asn1.RawValue
	rest, err := asn1.Unmarshal(der, &parts)
	if err != nil || len(parts) != 2 || parts[0].Tag != asn1.TagSequence || parts[1].Tag != asn1.TagBitString {
		return nil
	}
	return der[:len(der)-len(rest)]
}

// lowest returns the certificate at the end of a chain.
func lowest(chain []*certs.Certificate) *certs.Certificate {
	found := chain[0]
	for range chain { // each round goes down at least one level, if there is one
		for _, c := range chain {
			if c.Issuer.Equal(found.Subject) && !c.SelfIssued() {
				found = c
			}
		}
	}
	return found
}
