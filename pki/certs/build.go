package certs

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/keyferry/keyferry/pki/pubkey"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// Extensions that hold for one signed certificate only.
const (
	timestamps   OID = "1.3.6.1.4.1.11129.2.4.2"
	poison       OID = "1.3.6.1.4.1.11129.2.4.3"
	altAlgorithm OID = "2.5.29.73"
	altSignature OID = "2.5.29.74"
)

// Successor returns an unsigned copy of the certificate, as the basis of a renewal. It leaves out the extensions that are valid only for the
// exact bytes that were signed, such as certificate timestamps.
func (c *Certificate) Successor() *Certificate {
	next := *c
	next.Raw = nil
	next.TBS = nil
	next.Signature = nil
	next.Extensions = c.Extensions.Without(timestamps, poison, altAlgorithm, altSignature)
	return &next
}

// namesItself reports whether the authority key identifier has the certificate's own serial number.
func (c *Certificate) namesItself() bool {
	a := c.Extensions.Authority()
	return a.Serial != nil && c.Serial != nil && a.Serial.Cmp(c.Serial) == 0 && c.SelfIssued()
}

// Content returns the SHA-256 of all that would be signed, except the serial number and the validity.
func (c *Certificate) Content() [sha256.Size]byte {
	plain := *c
	plain.Serial = new(big.Int)
	plain.NotBefore = time.Time{}
	plain.NotAfter = time.Time{}
	a := c.Extensions.Authority()
	if c.namesItself() {
		a.Serial = plain.Serial
		plain.Extensions = c.Extensions.With(a.Extension())
	}
	return sha256.Sum256(plain.tbs())
}

func (c *Certificate) tbs() []byte {
	var version, extensions []byte
	n := c.Version
	if len(c.Extensions) > 0 {
		n = 3
		extensions = encode(tagged(3), c.Extensions.der())
	}
	if n > 1 {
		version = encode(tagged(0), encodeInteger(big.NewInt(int64(n-1))))
	}
	validity := encode(asn1.SEQUENCE, encodeTime(c.NotBefore), encodeTime(c.NotAfter))
	return encode(asn1.SEQUENCE, version, encodeInteger(c.Serial), c.Algorithm, c.Issuer, validity, c.Subject, c.PublicKey, c.UniqueIDs, extensions)
}

// encodeTime follows RFC 5280, section 4.1.2.5.
func encodeTime(t time.Time) []byte {
	if t = t.UTC(); t.Year() >= 1950 && t.Year() < 2050 {
		return encode(asn1.UTCTime, []byte(t.Format("060102150405Z")))
	}
	return encode(asn1.GeneralizedTime, []byte(t.Format("20060102150405Z")))
}

// Sign returns the signed certificate. issuerKey is the signer's SubjectPublicKeyInfo as its certificate has it.
func (c *Certificate) Sign(signer crypto.Signer, issuerKey []byte) (*Certificate, error) {
	der, err := sign(c.tbs(), c.Algorithm, signer, issuerKey)
	if err != nil {
		return nil, err
	}
	return Parse(der)
}

// sign signs a certificate or request, and verifies the signature: a faulty one could reveal an RSA key.
func sign(content, algorithm []byte, signer crypto.Signer, publicKey []byte) ([]byte, error) {
	for _, s := range signingMethods {
		if !bytes.Equal(s.algorithm, algorithm) {
			continue
		}

		input := content
		if hash := s.opts.HashFunc(); hash != 0 {
			h := hash.New()
			h.Write(content)
			input = h.Sum(nil)
		}

		signature, err := signer.Sign(rand.Reader, input, s.opts)
		if err != nil {
			return nil, err
		}
		if err := Verify(algorithm, publicKey, content, signature); err != nil {
			return nil, fmt.Errorf("the new signature does not verify: %w", err)
		}
		return encode(asn1.SEQUENCE, content, algorithm, encode(asn1.BIT_STRING, []byte{0}, signature)), nil
	}

	return nil, fmt.Errorf("signing with %s is not supported", AlgorithmName(algorithm))
}

// A signingMethod holds a signature algorithm with the key type and options that it needs.
type signingMethod struct {
	keyType   string
	algorithm []byte
	opts      crypto.SignerOpts
}

var (
	derNull = encode(asn1.NULL)

	signingMethods = []signingMethod{
		{pubkey.RSA, algorithmID("1.2.840.113549.1.1.11", derNull), crypto.SHA256},
		{pubkey.RSA, algorithmID("1.2.840.113549.1.1.12", derNull), crypto.SHA384},
		{pubkey.RSA, algorithmID("1.2.840.113549.1.1.13", derNull), crypto.SHA512},
		pssSigning(crypto.SHA256), pssSigning(crypto.SHA384), pssSigning(crypto.SHA512),
		{pubkey.EC, algorithmID("1.2.840.10045.4.3.2"), crypto.SHA256},
		{pubkey.EC, algorithmID("1.2.840.10045.4.3.3"), crypto.SHA384},
		{pubkey.EC, algorithmID("1.2.840.10045.4.3.4"), crypto.SHA512},
		{pubkey.Ed25519, algorithmID(keyEd25519), crypto.Hash(0)},
		{pubkey.MLDSA44, algorithmID(keyMLDSA44), crypto.Hash(0)},
		{pubkey.MLDSA65, algorithmID(keyMLDSA65), crypto.Hash(0)},
		{pubkey.MLDSA87, algorithmID(keyMLDSA87), crypto.Hash(0)},
	}
)

func algorithmID(id OID, parameters ...[]byte) []byte {
	return encode(asn1.SEQUENCE, append([][]byte{id.der()}, parameters...)...)
}

// pssSigning returns RSA-PSS with a salt as long as the digest, which all programs accept.
func pssSigning(hash crypto.Hash) signingMethod {
	h := algorithmID(hashIDs[hash], derNull)
	parameters := encode(asn1.SEQUENCE, encode(tagged(0), h), encode(tagged(1), algorithmID(mgf1, h)),
		encode(tagged(2), encodeInteger(big.NewInt(int64(hash.Size())))))
	return signingMethod{pubkey.RSA, algorithmID(keyPSS, parameters), &rsa.PSSOptions{Hash: hash, SaltLength: rsa.PSSSaltLengthEqualsHash}}
}

// ChooseAlgorithm returns the AlgorithmIdentifier with which a key signs. earlier is that of a previous signature, or nil. It is kept if it is
// still secure and fits the key. Otherwise the result is the usual algorithm for the key.
func ChooseAlgorithm(publicKey, earlier []byte) ([]byte, error) {
	key, err := pubkey.OfInfo(publicKey)
	if err != nil {
		return nil, err
	}

	own, _ := first(publicKey)
	if kind, limits := splitAlgorithm(own); kind == keyPSS && len(limits) > 0 {
		return withinLimits(limits)
	} else if kind == keyPSS && firstOID(earlier) != keyPSS { // such a key allows nothing else
		earlier = own
	}

	hash := crypto.SHA256
	if key.Type == pubkey.EC {
		hash = pubkey.Hash(key.Curve)
	}

	if key.Type == pubkey.RSA && firstOID(earlier) == keyPSS {
		if s, _ := schemeOf(earlier); s.hash == crypto.SHA384 || s.hash == crypto.SHA512 {
			hash = s.hash
		}
		return pssSigning(hash).algorithm, nil
	}

	var usual []byte
	for _, s := range signingMethods {
		switch {
		case s.keyType != key.Type:
		case firstOID(s.algorithm) == firstOID(earlier):
			return s.algorithm, nil
		case usual == nil && (s.opts == hash || s.opts.HashFunc() == 0):
			usual = s.algorithm
		}
	}

	if usual == nil {
		return nil, errors.New(key.Type + " keys do not sign")
	}
	return usual, nil
}

// withinLimits returns the algorithm for an RSA-PSS key with parameters. Programs reject its signatures unless they have the same hashes,
// and a salt that is at least as long (RFC 4055, section 3.3).
func withinLimits(limits []byte) ([]byte, error) {
	const otherwise = "which Keyferry does not sign with. Sign with a program that uses the token directly, then import the certificate"
	switch s, known := pssScheme(limits); {
	case !known:
		return nil, errors.New("its certificate requires unknown RSA-PSS parameters, " + otherwise)
	case !slices.Contains([]crypto.Hash{crypto.SHA256, crypto.SHA384, crypto.SHA512}, s.hash) || s.maskHash != s.hash || s.salt > s.hash.Size():
		return nil, fmt.Errorf("its certificate requires %s, MGF1 with %s and a salt of at least %d bytes, %s", s, s.maskHash, s.salt, otherwise)
	default:
		return pssSigning(s.hash).algorithm, nil
	}
}

// ChooseAllowed is ChooseAlgorithm for a key that its device limits to some algorithms.
func ChooseAllowed(publicKey, earlier []byte, allows func(crypto.SignerOpts) bool) ([]byte, error) {
	usual, err := ChooseAlgorithm(publicKey, earlier)
	if err != nil {
		return nil, err
	}

	key, err := pubkey.OfInfo(publicKey)
	if err != nil {
		return nil, err
	}

	var other []byte
	for _, s := range signingMethods {
		switch {
		case s.keyType != key.Type || !allows(s.opts):
		case string(s.algorithm) == string(usual):
			return usual, nil
		case other == nil:
			other = s.algorithm
		}
	}

	if other == nil {
		return nil, errors.New("its device allows no algorithm that Keyferry signs with")
	}
	return other, nil
}
