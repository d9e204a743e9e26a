package nodekey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"fmt"
	"slices"
)

// keySize is the length of a node key.
const keySize = 32

// A keyring is the node key, followed by the keys that it has replaced. Only the first encrypts. The others open what was stored before.
type keyring []byte

// renewed returns the keyring with a new node key in front.
func (r keyring) renewed() keyring {
	key := make([]byte, keySize)
	defer clear(key)

	rand.Read(key)
	return slices.Concat(key, r)
}

func (r keyring) current() []byte { return r[:keySize] }
func (r keyring) retired() []byte { return r[keySize:] }

// ciphers returns the cipher of each key.
func (r keyring) ciphers() (list []cipher.AEAD, err error) {
	if len(r) == 0 || len(r)%keySize != 0 {
		return nil, fmt.Errorf("has %d bytes, which is not a multiple of %d", len(r), keySize)
	}

	for key := range slices.Chunk(r, keySize) {
		aead, err := newCipher(key)
		if err != nil {
			return nil, err
		}
		list = append(list, aead)
	}
	return list, nil
}

func newCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}

	// NewGCMWithRandomNonce also runs where only FIPS 140 modes are allowed.
	return cipher.NewGCMWithRandomNonce(block)
}
