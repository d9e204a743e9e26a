package yubihsm

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"math/big"
	"slices"
)

// operations are the commands that compute with one key, whose ID comes first.
var operations = map[Command]struct {
	key   Type
	needs Capability
	run   func(*Object, *input) []byte
}{
	signPKCS1: {PrivateKey, CanSignPKCS1, func(o *Object, in *input) []byte {
		return must(rsa.SignPKCS1v15(nil, private[*rsa.PrivateKey](o), hashOfSize[len(*in)], *in))
	}},
	signPSS: {PrivateKey, CanSignPSS, func(o *Object, in *input) []byte {
		hash := in.algorithm().hash(mgfSHA1)
		salt := int(in.uint16())
		return must(rsa.SignPSS(rand.Reader, private[*rsa.PrivateKey](o), hash, *in, &rsa.PSSOptions{SaltLength: salt}))
	}},
	signECDSA: {PrivateKey, CanSignECDSA, func(o *Object, in *input) []byte {
		if o.Algorithm == p521 && len(*in) == 66 { // the device takes a number, and Go the first 521 bits
			*in = new(big.Int).Lsh(number(*in), 7).FillBytes(make([]byte, 67))[1:]
		}
		return must(ecdsa.SignASN1(rand.Reader, private[*ecdsa.PrivateKey](o), *in))
	}},
	signEdDSA: {PrivateKey, CanSignEdDSA, func(o *Object, in *input) []byte { return ed25519.Sign(private[ed25519.PrivateKey](o), *in) }},
	decryptPKCS1: {PrivateKey, CanDecryptPKCS1, func(o *Object, in *input) []byte {
		return must(private[*rsa.PrivateKey](o).Decrypt(nil, *in, nil))
	}},
	decryptOAEP: {PrivateKey, CanDecryptOAEP, func(o *Object, in *input) []byte {
		k := private[*rsa.PrivateKey](o)
		mgf := in.algorithm().hash(mgfSHA1)
		text := in.take(k.Size())
		return must(k.Decrypt(nil, text, in.oaep(hashOfSize[len(*in)], mgf)))
	}},
	deriveECDH: {PrivateKey, CanDeriveECDH, func(o *Object, in *input) []byte {
		k := must(private[*ecdsa.PrivateKey](o).ECDH())
		return must(k.ECDH(must(k.Curve().NewPublicKey(*in))))
	}},
	signHMAC: {HMACKey, CanSignHMAC, func(o *Object, in *input) []byte {
		h := hmac.New(o.Algorithm.hash(hmacSHA1).New, o.Value)
		h.Write(*in)
		return h.Sum(nil)
	}},
	encryptECB: {AESKey, CanEncryptECB, ecb(cipher.Block.Encrypt)},
	decryptECB: {AESKey, CanDecryptECB, ecb(cipher.Block.Decrypt)},
	encryptCBC: {AESKey, CanEncryptCBC, cbc(cipher.NewCBCEncrypter)},
	decryptCBC: {AESKey, CanDecryptCBC, cbc(cipher.NewCBCDecrypter)},
}

func ecb(crypt func(b cipher.Block, dst, src []byte)) func(*Object, *input) []byte {
	return func(o *Object, in *input) []byte {
		require(len(*in)%aes.BlockSize == 0, badLength)
		for b := range slices.Chunk(*in, aes.BlockSize) {
			crypt(must(aes.NewCipher(o.Value)), b, b)
		}
		return *in
	}
}

func cbc(mode func(b cipher.Block, iv []byte) cipher.BlockMode) func(*Object, *input) []byte {
	return func(o *Object, in *input) []byte {
		require(len(*in)%aes.BlockSize == 0, badLength)
		iv := in.take(aes.BlockSize)
		mode(must(aes.NewCipher(o.Value)), iv).CryptBlocks(*in, *in)
		return *in
	}
}
