// This file has the test keys whose values the self-test knows. It exchanges them with the peer (transfer/peer.go), which shows
// whether the token encodes keys as other HSMs do.

package selftest

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/binary"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A plainKey is a test key with its value.
type plainKey struct {
	hsm.Key
	value []byte // PKCS #8, or the bytes of a secret key
}

// identify sets the key's public key or check value, from its value.
func (k *plainKey) identify() (err error) {
	if k.Type == hsm.Generic {
		mac := hmac.New(sha256.New, k.value)
		mac.Write([]byte(hsm.CheckText))
		k.Check = mac.Sum(nil)
		return nil
	}

	if k.Class == hsm.SecretKey {
		k.Check, err = softwareCheck(k.value)
		return err
	}

	key, err := x509.ParsePKCS8PrivateKey(k.value)
	signer, is := key.(crypto.Signer)
	if !is {
		return errors.Join(errors.New("it is no key for signatures"), err)
	}
	k.Public, err = x509.MarshalPKIXPublicKey(signer.Public())
	return err
}

// softwareCheck returns the AES-CMAC of hsm.CheckText, whose last block is incomplete (RFC 4493).
func softwareCheck(key []byte) ([]byte, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}

	sub := make([]byte, aes.BlockSize)
	block.Encrypt(sub, sub)
	for range 2 {
		high := binary.BigEndian.Uint64(sub)
		low := binary.BigEndian.Uint64(sub[8:])
		sub = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, high<<1|low>>63), low<<1^high>>63*0x87)
	}

	text := append([]byte(hsm.CheckText), 0x80)
	text = append(text, make([]byte, -len(text)&(aes.BlockSize-1))...)
	last := text[len(text)-aes.BlockSize:]
	subtle.XORBytes(last, last, sub)
	cipher.NewCBCEncrypter(block, make([]byte, aes.BlockSize)).CryptBlocks(text, text)
	return last, nil
}

// softwareKey generates a key in software, for the peer to send.
func softwareKey(spec hsm.KeySpec) (k plainKey, err error) {
	k.Key = hsm.Key{Class: hsm.PrivateKey, Type: spec.Type, Bits: spec.Bits, Curve: spec.Curve}
	var key crypto.Signer
	switch spec.Type {
	case hsm.AES, hsm.Generic:
		k.Class = hsm.SecretKey
		k.value = make([]byte, spec.Bits/8)
		rand.Read(k.value)
	case pubkey.RSA:
		key, err = transfer.PeerRSA()
	case pubkey.EC:
		curves := map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}
		key, err = ecdsa.GenerateKey(curves[spec.Curve], rand.Reader)
	case pubkey.Ed25519:
		_, key, err = ed25519.GenerateKey(rand.Reader)
	default:
		k.value, k.Public, err = p11.SoftwareMLDSA(spec.Type)
		return k, err
	}
	if err == nil && k.value == nil {
		k.value, err = x509.MarshalPKCS8PrivateKey(key)
	}
	if err == nil {
		err = k.identify()
	}
	return k, err
}
