// This file applies derived keys. The program can read their values, and no HSM has them, so the agent does the work.

package cryptoki

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// usageOfDerived returns what a derived key of a type may do: all that the agent can do with it, unless its template forbids that.
func usageOfDerived(t template, typ string) (u p11client.Usage) {
	attributes := []uint64{pkcs11.CKA_SIGN, pkcs11.CKA_VERIFY}
	if typ == p11client.AES {
		attributes = []uint64{pkcs11.CKA_ENCRYPT, pkcs11.CKA_DECRYPT}
	}

	for _, attribute := range attributes {
		if t.flag(attribute, true) {
			u |= usageAttributes[attribute]
		}
	}
	return u
}

// applyDerived answers a request as a node does for a key in its HSM.
func applyDerived(key []byte, r p11client.Secret) ([]byte, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}

	if r.Scheme == p11client.HMAC {
		mac := hmac.New(r.Hash.New, key)
		mac.Write(r.Data)
		return mac.Sum(nil), nil
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, errMalformed
	}
	if r.Scheme == p11client.AESGCM {
		return applyGCM(block, r)
	}

	mode := cipher.NewCBCEncrypter(block, r.IV)
	if r.Decrypt {
		mode = cipher.NewCBCDecrypter(block, r.IV)
	}

	result := make([]byte, len(r.Data))
	mode.CryptBlocks(result, r.Data)
	return result, nil
}

// applyGCM works with IVs and tags of any length. crypto/cipher lets only one of them vary, so this function shortens the tag itself.
func applyGCM(block cipher.Block, r p11client.Secret) ([]byte, error) {
	gcm, err := cipher.NewGCMWithNonceSize(block, len(r.IV))
	if err != nil {
		return nil, err
	}

	seal := func(plain []byte) []byte { return gcm.Seal(nil, r.IV, plain, r.AAD)[:len(plain)+r.Tag] }
	if !r.Decrypt {
		return seal(r.Data), nil
	}

	// Counter mode is its own inverse. The ciphertext is authentic if the plain text gives it again, with its tag.
	size := len(r.Data) - r.Tag
	plain := slices.Clip(seal(r.Data[:size])[:size])
	if !hmac.Equal(seal(plain), r.Data) {
		clear(plain)
		return nil, refusal(pkcs11.CKR_ENCRYPTED_DATA_INVALID, "the ciphertext cannot be decrypted with this key and mechanism")
	}
	return plain, nil
}
