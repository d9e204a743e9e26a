package p11child

import (
	"crypto/aes"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"
)

const proofPrefix = "keyferry-secretAES"

func IsProof(public []byte) bool { return strings.HasPrefix(string(public), proofPrefix) }

// proof computes the check value of an AES key: the CMAC (RFC 4493) of a text of two blocks. It returns nil if the key does not encrypt.
func (s session) proof(key pkcs11.ObjectHandle) []byte {
	if wraps, _ := s.value(key, pkcs11.CKA_WRAP); slices.Equal(wraps, []byte{1}) { // only a program on a node gets a copy that encrypts
		key, _ = s.p.CopyObject(s.h, key, []*pkcs11.Attribute{attribute(pkcs11.CKA_TOKEN, false), attribute(pkcs11.CKA_ENCRYPT, true)})
		defer s.p.DestroyObject(s.h, key)
	}

	encrypt := func(blocks []byte) []byte {
		if s.p.EncryptInit(s.h, cbc, key) != nil {
			return nil
		}
		out, _ := s.p.Encrypt(s.h, blocks)
		return out
	}

	subkey := encrypt(make([]byte, aes.BlockSize))
	if subkey == nil {
		return nil
	}

	// Doubling twice in GF(2^128) gives the subkey K2, which CMAC uses for a padded last block.
	for range 2 {
		carry := subkey[0] >> 7 * 0x87
		for i := aes.BlockSize - 1; i >= 0; i-- {
			subkey[i], carry = subkey[i]<<1^carry, subkey[i]>>7
		}
	}

	text := []byte("keyferry-sync-package/1 check\x80\x00\x00")
	subtle.XORBytes(text[aes.BlockSize:], text[aes.BlockSize:], subkey)
	if mac := encrypt(text); mac != nil {
		return append([]byte(proofPrefix), mac[aes.BlockSize:]...)
	}
	return nil
}

func (s session) createSecret(c Call) error {
	template := []*pkcs11.Attribute{attribute(pkcs11.CKA_LABEL, c.Label), attribute(pkcs11.CKA_ID, c.ID), attribute(pkcs11.CKA_VALUE_LEN, 32),
		attribute(pkcs11.CKA_WRAP, false), attribute(pkcs11.CKA_UNWRAP, false)}
	for _, set := range []uint{pkcs11.CKA_TOKEN, pkcs11.CKA_PRIVATE, pkcs11.CKA_SENSITIVE, pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_ENCRYPT} {
		template = append(template, attribute(set, true))
	}
	_, err := s.p.GenerateKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_GEN, nil)}, template)
	return err
}

// keys finds private and secret keys, and returns the number of the former.
func (s session) keys(with ...*pkcs11.Attribute) ([]pkcs11.ObjectHandle, int, error) {
	private, err := s.find(pkcs11.CKO_PRIVATE_KEY, with...)
	secret, other := s.find(pkcs11.CKO_SECRET_KEY, with...)
	return append(private, secret...), len(private), errors.Join(err, other)
}
