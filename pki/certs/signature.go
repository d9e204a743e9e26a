package certs

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"slices"

	//lint:ignore SA1019 old CAs have DSA keys, and their signatures are only verified
	"crypto/dsa"

	//lint:ignore SA1019 certificates of other CAs have such signatures, which are only verified
	"github.com/cloudflare/circl/sign/ed448"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// ErrBadSignature means that a signature was checked and is not that of the key.
var ErrBadSignature = errors.New("the signature is wrong")

// An AlgorithmError means that a signature proves nothing, although it may be right.
type AlgorithmError struct {
	Name    string // of the algorithm, with the curve or key size if that is the cause
	Refused bool   // the signature is right, but such signatures can be forged; otherwise it cannot be checked
}

func (e *AlgorithmError) Error() string {
	if e.Refused {
		return "the signature uses " + e.Name + ", which Keyferry refuses because it can be forged"
	}
	return "the signature uses " + e.Name + ", which Keyferry cannot check"
}

// Limits of RSA and DSA keys. The upper ones are OpenSSL's, and bound the work that a file can cause.
const (
	minModulusBits  = 1024
	maxModulusBits  = 16384
	smallModulus    = 3072 // up to this size, the exponent may be of any size
	maxExponentBits = 64
	maxSubgroupBits = 256
)

// Verify checks a signature. algorithm is an AlgorithmIdentifier, and publicKey a SubjectPublicKeyInfo.
// The error is ErrBadSignature or an *AlgorithmError.
func Verify(algorithm, publicKey, signed, signature []byte) error {
	s, known := schemeOf(algorithm)
	if !known {
		return &AlgorithmError{Name: AlgorithmName(algorithm)}
	}

	var keyAlgorithm, key cryptobyte.String
	if in := contents(publicKey); !in.ReadASN1Element(&keyAlgorithm, asn1.SEQUENCE) || !in.ReadASN1(&key, asn1.BIT_STRING) || !key.Skip(1) {
		return ErrBadSignature
	}

	err := ErrBadSignature // also where the key is not of the algorithm's type
	switch kind, parameters := splitAlgorithm(keyAlgorithm); {
	case s.family == familyRSA && kind == keyRSA, s.family == familyPSS && (kind == keyRSA || kind == keyPSS):
		err = s.verifyRSA(key, sum(s.hash, signed), signature)
	case s.family == familyECDSA && kind == keyEC:
		err = s.verifyECDSA(publicKey, parameters, sum(s.hash, signed), signature)
	case s.family == familyDSA && kind == keyDSA:
		err = s.verifyDSA(key, parameters, sum(s.hash, signed), signature)
	case s.family == familyEd25519 && kind == keyEd25519:
		err = verifyResult(len(key) == ed25519.PublicKeySize && ed25519.Verify([]byte(key), signed, signature))
	case s.family == familyEd448 && kind == keyEd448:
		err = verifyResult(ed448.Verify([]byte(key), signed, signature, ""))
	case pubkey.MLDSAOf(string(kind)) == s.family:
		public, invalid := pubkey.NewMLDSA(s.family, key)
		err = verifyResult(invalid == nil && public.Verify(signed, signature))
	}
	if err == nil && s.hash == crypto.MD5 {
		return &AlgorithmError{Name: s.String(), Refused: true}
	}
	return err
}

// CheckSignature checks that the key of issuer signed c. It compares no names. The errors are those of Verify.
func (c *Certificate) CheckSignature(issuer *Certificate) error {
	var inner cryptobyte.String
	if tbs := contents(c.TBS); !tbs.SkipOptionalASN1(tagged(0)) || !tbs.SkipASN1(asn1.INTEGER) || !tbs.ReadASN1Element(&inner, asn1.SEQUENCE) ||
		AlgorithmName(inner) != AlgorithmName(c.Algorithm) { // only the inner one is signed
		return ErrBadSignature
	}
	return Verify(c.Algorithm, issuer.PublicKey, c.TBS, c.Signature)
}

// SelfSigned reports whether c is self-issued and signed by its own key. Where the algorithm cannot be checked, the key identifiers decide.
func (c *Certificate) SelfSigned() bool {
	if !c.SelfIssued() {
		return false
	}
	err := c.CheckSignature(c)
	if e, ok := errors.AsType[*AlgorithmError](err); ok {
		return e.Refused || c.LooksSelfSigned()
	}
	return err == nil
}

func verifyResult(right bool) error {
	if !right {
		return ErrBadSignature
	}
	return nil
}

// checkModulus returns the result of verifying a signature, and also checks the size of the key's modulus.
func (s scheme) checkModulus(right bool, modulus *big.Int) error {
	if right && modulus.BitLen() < minModulusBits {
		return &AlgorithmError{Name: fmt.Sprintf("%s and a key of %d bits", s, modulus.BitLen()), Refused: true}
	}
	return verifyResult(right)
}

func sum(with crypto.Hash, parts ...[]byte) []byte {
	h := with.New()
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

// readPositives reads exactly n INTEGERs above zero. Like OpenSSL, it treats a missing leading zero as an encoding error, not as a sign.
func readPositives(in cryptobyte.String, n int) (list []*big.Int, ok bool) {
	for range n {
		var b cryptobyte.String
		if !in.ReadASN1(&b, asn1.INTEGER) {
			return nil, false
		}
		list = append(list, new(big.Int).SetBytes(b))
	}
	return list, in.Empty() && !slices.ContainsFunc(list, func(i *big.Int) bool { return i.Sign() == 0 })
}

// verifyRSA follows RFC 8017. crypto/rsa refuses exponents above 31 bits, a mask with another hash, and an empty salt.
func (s scheme) verifyRSA(key, digest, signature []byte) error {
	numbers, ok := readPositives(contents(key), 2)
	if !ok {
		return ErrBadSignature
	}

	n := numbers[0]
	e := numbers[1]
	if n.BitLen() > maxModulusBits || (n.BitLen() > smallModulus && e.BitLen() > maxExponentBits) {
		return &AlgorithmError{Name: fmt.Sprintf("%s and a key of %d bits with an exponent of %d bits", s, n.BitLen(), e.BitLen())}
	}

	size := (n.BitLen() + 7) / 8
	m := new(big.Int).SetBytes(signature)
	if len(signature) != size || m.Cmp(n) >= 0 || e.Cmp(n) >= 0 || e.BitLen() < 2 {
		return ErrBadSignature
	}

	m.Exp(m, e, n)
	if s.family == familyPSS {
		return s.checkModulus(s.matchesPSS(m, n.BitLen()-1, digest), n)
	}

	info := encode(asn1.SEQUENCE, encode(asn1.SEQUENCE, hashIDs[s.hash].der(), encode(asn1.NULL)), encode(asn1.OCTET_STRING, digest))
	padding := size - len(info) - 3
	return s.checkModulus(padding >= 8 &&
		bytes.Equal(m.FillBytes(make([]byte, size)), slices.Concat([]byte{0, 1}, bytes.Repeat([]byte{0xff}, padding), []byte{0}, info)), n)
}

// matchesPSS implements EMSA-PSS-VERIFY (RFC 8017, section 9.1.2) for an encoded message m of a number of bits.
func (s scheme) matchesPSS(m *big.Int, bits int, digest []byte) bool {
	size := (bits + 7) / 8
	if m.BitLen() > bits || s.salt > size-len(digest)-2 {
		return false
	}

	encoded := m.FillBytes(make([]byte, size))
	block := encoded[:size-len(digest)-1]
	hash := encoded[size-len(digest)-1 : size-1]
	trailer := encoded[size-1]
	var mask []byte
	for counter := uint32(0); len(mask) < len(block); counter++ {
		mask = append(mask, sum(s.maskHash, hash, binary.BigEndian.AppendUint32(nil, counter))...)
	}

	for i := range block {
		block[i] ^= mask[i]
	}

	block[0] &= 0xff >> (8*size - bits)
	padding := block[:len(block)-s.salt]
	salt := block[len(block)-s.salt:]
	return trailer == 0xbc && bytes.Equal(padding, append(make([]byte, len(padding)-1), 1)) && bytes.Equal(hash, sum(s.hash, make([]byte, 8), digest, salt))
}

func (s scheme) verifyECDSA(publicKey []byte, parameters cryptobyte.String, digest, signature []byte) error {
	if pubkey.CurveOf(parameters) == "" {
		var id OID
		if !readOID(&parameters, &id) {
			return &AlgorithmError{Name: s.String() + " on an unknown curve with explicit parameters"}
		}
		return &AlgorithmError{Name: s.String() + " on the curve " + cmp.Or(uncheckedNames[id], string(id))}
	}

	key, err := pubkey.OfInfo(publicKey)
	pair, ok := readPositives(contents(signature), 2)
	if err != nil || !ok {
		return ErrBadSignature
	}
	half := (max(pair[0].BitLen(), pair[1].BitLen()) + 7) / 8
	return verifyResult(key.VerifyDigest(digest, append(pair[0].FillBytes(make([]byte, half)), pair[1].FillBytes(make([]byte, half))...)))
}

func (s scheme) verifyDSA(key, parameters, digest, signature []byte) error {
	group, ok := readPositives(contents(parameters), 3)
	if !ok || group[0].BitLen() > maxModulusBits || group[1].BitLen() > maxSubgroupBits {
		return &AlgorithmError{Name: s.String() + " and a key with inherited or unusual parameters"}
	}
	y, isKey := readPositives(key, 1)
	pair, ok := readPositives(contents(signature), 2)
	if !isKey || !ok {
		return ErrBadSignature
	}
	public := dsa.PublicKey{Parameters: dsa.Parameters{P: group[0], Q: group[1], G: group[2]}, Y: y[0]}
	return s.checkModulus(dsa.Verify(&public, digest[:min(len(digest), public.Q.BitLen()/8)], pair[0], pair[1]), public.P)
}
