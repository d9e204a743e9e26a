package yubihsm

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"math/big"
)

// An Algorithm is the kind of an object, or a variant of a command.
type Algorithm byte

// Algorithms. Each one with SHA-1 is followed by those with SHA-256, SHA-384 and SHA-512.
const (
	rsa2048, rsa3072, rsa4096                    Algorithm = 9, 10, 11
	p224, p256, p384, p521, edwards              Algorithm = 47, 12, 13, 14, 46
	hmacSHA1, HMACSHA256, hmacSHA384, hmacSHA512 Algorithm = 19, 20, 21, 22
	oaepSHA1, mgfSHA1                            Algorithm = 25, 32
	wrapAES128, wrapAES192, WrapAES256           Algorithm = 29, 41, 42
	aes128, aes192, aes256, aesKWP               Algorithm = 50, 51, 52, 55
	Data, authentication                         Algorithm = 30, 38
)

const exponent = 65537 // of all RSA keys

var (
	rsaBits     = map[Algorithm]int{rsa2048: 2048, rsa3072: 3072, rsa4096: 4096}
	curves      = map[Algorithm]elliptic.Curve{p224: elliptic.P224(), p256: elliptic.P256(), p384: elliptic.P384(), p521: elliptic.P521()}
	secretSizes = map[Algorithm]int{hmacSHA1: 20, HMACSHA256: 32, hmacSHA384: 48, hmacSHA512: 64,
		wrapAES128: 16, wrapAES192: 24, WrapAES256: 32, aes128: 16, aes192: 24, aes256: 32}
	hashOfSize = map[int]crypto.Hash{20: crypto.SHA1, 32: crypto.SHA256, 48: crypto.SHA384, 64: crypto.SHA512}
)

// hash returns the hash of an algorithm in the family that begins with first.
func (a Algorithm) hash(first Algorithm) crypto.Hash {
	require(a-first < 4, badData)
	return []crypto.Hash{crypto.SHA1, crypto.SHA256, crypto.SHA384, crypto.SHA512}[a-first]
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func number(b []byte) *big.Int { return new(big.Int).SetBytes(b) }

// privateKey returns the key in the rest of a message, or a new one if there is none, in PKCS #8.
func privateKey(a Algorithm, in *input) []byte {
	var key crypto.Signer
	switch bits, curve, given := rsaBits[a], curves[a], len(*in) > 0; {
	case bits > 0 && given:
		p := number(in.take(bits / 16))
		q := number(in.take(bits / 16))
		one := big.NewInt(1)
		order := new(big.Int).Mul(new(big.Int).Sub(p, one), new(big.Int).Sub(q, one))
		key = &rsa.PrivateKey{PublicKey: rsa.PublicKey{N: new(big.Int).Mul(p, q), E: exponent},
			D: new(big.Int).ModInverse(big.NewInt(exponent), order), Primes: []*big.Int{p, q}}
	case bits > 0:
		key = must(rsa.GenerateKey(rand.Reader, bits))
	case curve != nil && given:
		key = must(ecdsa.ParseRawPrivateKey(curve, *in))
	case curve != nil:
		key = must(ecdsa.GenerateKey(curve, rand.Reader))
	case a == edwards && given:
		key = ed25519.NewKeyFromSeed(in.take(ed25519.SeedSize))
	case a == edwards:
		key = ed25519.NewKeyFromSeed(random(ed25519.SeedSize))
	}

	return must(x509.MarshalPKCS8PrivateKey(key))
}

// private returns the private key of an object, which must be a K.
func private[K crypto.Signer](o *Object) K {
	key, ok := must(x509.ParsePKCS8PrivateKey(o.Value)).(K)
	require(ok, badData)
	return key
}

// public returns the modulus or point of a key. It refuses a key that does not fit the object's algorithm.
func (o *Object) public() []byte {
	switch {
	case o.Type == PublicWrapKey:
		return o.Value
	case o.Algorithm == edwards:
		return private[ed25519.PrivateKey](o)[ed25519.SeedSize:]
	case rsaBits[o.Algorithm] > 0:
		k := private[*rsa.PrivateKey](o)
		require(k.N.BitLen() == rsaBits[o.Algorithm] && k.E == exponent, badData)
		return k.N.Bytes()
	}
	k := private[*ecdsa.PrivateKey](o)
	require(k.Curve == curves[o.Algorithm], badData)
	return must(k.PublicKey.Bytes())[1:]
}
