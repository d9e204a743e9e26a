package keywrap

import (
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/certs"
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

// ParsePublic reads a public key (SubjectPublicKeyInfo or PKCS #1) or certificates, in PEM, DER, base64 or hexadecimal. The key of a chain
// is that of its lowest certificate.
func ParsePublic(file []byte) (Public, error) {
	if len(file) > MaxFile {
		return Public{}, fmt.Errorf("the file has more than %d KiB: use one with only the public key or its chain", MaxFile>>10)
	}

	text, isText := asText(file)
	if strings.Contains(string(file)+text, "PRIVATE KEY-----") {
		return Public{}, errPrivate
	}

	der := file
	if isText {
		der, _ = fromDigits(text)
		file = []byte(text)
	}
	if block, rest := pem.Decode(file); block != nil {
		der = block.Bytes
		if strings.Contains(string(rest), "PUBLIC KEY-----") {
			return Public{}, errors.New("this file has more than one key: use one with a single public key, or only certificates")
		}
	} else if len(der) > 0 {
		file = der
	}

	if key := publicKeyInfo(der); key != nil {
		return Public{DER: key}, nil
	}
	if _, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return Public{}, errPrivate
	}
	return parseChain(file)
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

func parseChain(file []byte) (Public, error) {
	list, err := identity.CertificatesDER(file)
	if err != nil || len(list) == 0 {
		return Public{}, errNoPublic
	}

	var public Public
	for _, der := range list {
		c, err := certs.Parse(der)
		if err != nil {
			return Public{}, errNoPublic
		}
		public.Certificates = append(public.Certificates, c)
	}

	lowest := public.Certificates[0]
	for range public.Certificates { // each round goes down at least one level, if there is one
		for _, c := range public.Certificates {
			if c.Issuer.Equal(lowest.Subject) && !c.SelfIssued() {
				lowest = c
			}
		}
	}
	public.DER = lowest.PublicKey
	return public, nil
}
