package pubkey

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	_ "crypto/sha256" // crypto.SHA256
	_ "crypto/sha512" // crypto.SHA384 and crypto.SHA512
	"math/big"
)

// digestInfo is the DER before a SHA-256 digest in a signature by RSASSA-PKCS1-v1_5 (RFC 8017, section 9.2).
var digestInfo = []byte{0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, 0x01, 0x05, 0x00, 0x04, 0x20}

// Input returns what an HSM must sign for Verify to accept the signature of a message: its digest, with RSA in a DigestInfo, and
// with Ed25519 and ML-DSA the message itself.
func (k *Key) Input(message []byte) []byte {
	switch k.Type {
	case RSA:
		return append(bytes.Clone(digestInfo), digest(crypto.SHA256, message)...)
	case EC:
		return digest(Hash(k.Curve), message)
	}
	return message
}

func digest(with crypto.Hash, message []byte) []byte {
	h := with.New()
	h.Write(message)
	return h.Sum(nil)
}

// Verify reports whether a signature of a message is by the key. The algorithms are those of JWS, so that public tools can
// check them: RS256, EdDSA, ML-DSA, and ECDSA with the hash for the curve (r||s, as PKCS#11 gives it).
func (k *Key) Verify(message, signature []byte) bool {
	switch k.Type {
	case RSA:
		return k.verifyRSA(message, signature)
	case EC:
		return k.VerifyDigest(k.Input(message), signature)
	case Ed25519:
		return ed25519.Verify(k.point, message, signature)
	}
	return k.verifyMLDSA(message, signature)
}

// VerifyDigest reports whether an EC key has signed a digest.
func (k *Key) VerifyDigest(digest, signature []byte) bool {
	half := len(signature) / 2
	return k.Type == EC && half > 0 && len(signature) == 2*half &&
		ecdsa.Verify(k.ec, digest, new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:]))
}

// verifyRSA verifies as crypto/rsa does. That refuses exponents of more than 31 bits, which some programs ask for; with
// these the padding is compared here.
func (k *Key) verifyRSA(message, signature []byte) bool {
	if !k.LargeExponent() {
		key := &rsa.PublicKey{N: k.modulus, E: int(k.exponent.Int64())}
		return rsa.VerifyPKCS1v15(key, crypto.SHA256, digest(crypto.SHA256, message), signature) == nil
	}
	info := k.Input(message)
	size := (k.Bits + 7) / 8
	s := new(big.Int).SetBytes(signature)
	if len(signature) != size || s.Cmp(k.modulus) >= 0 || size < len(info)+11 {
		return false
	}
	want := append([]byte{0, 1}, bytes.Repeat([]byte{0xff}, size-len(info)-3)...)
	want = append(append(want, 0), info...)
	return bytes.Equal(s.Exp(s, k.exponent, k.modulus).FillBytes(make([]byte, size)), want)
}
