// This file verifies and encrypts in the agent. Operations with public keys need no node.

package cryptoki

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"math/big"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func (op *operation) publicKey() (*pubkey.Key, error) {
	k, err := pubkey.Parse(op.Public)
	if err != nil || keyType(k) != algorithms[op.Mechanism].keyType {
		return nil, errMalformed
	}
	if sizes := keySizes[pkcs11.CKK_RSA]; k.Type == pubkey.RSA && (uint64(k.Bits) < sizes[0] || uint64(k.Bits) > sizes[1] || k.LargeExponent()) {
		return nil, refusal(pkcs11.CKR_KEY_SIZE_RANGE, "a public RSA key needs %d to %d bits, and an exponent of at most 31 bits", sizes[0], sizes[1])
	}
	return k, nil
}

func rsaKey(k *pubkey.Key) *rsa.PublicKey {
	n, e := k.Numbers()
	return &rsa.PublicKey{N: new(big.Int).SetBytes(n), E: int(new(big.Int).SetBytes(e).Int64())}
}

func (op *operation) verify(signature []byte) error {
	k, err := op.publicKey()
	if err != nil {
		return err
	}
	if len(signature) != resultSize(k) {
		return status(pkcs11.CKR_SIGNATURE_LEN_RANGE)
	}
	if err := op.checkSigned(); err != nil {
		return err
	}

	var valid bool
	switch algorithms[op.Mechanism].scheme {
	case p11client.RSAPKCS1:
		valid = rsa.VerifyPKCS1v15(rsaKey(k), 0, op.Input, signature) == nil
	case p11client.RSAPSS:
		valid = op.verifyPSS(rsaKey(k), signature)
	case p11client.ECDSA:
		valid = k.VerifyDigest(op.Input, signature)
	default:
		valid = k.Verify(op.Input, signature)
	}

	if !valid {
		return status(pkcs11.CKR_SIGNATURE_INVALID)
	}
	return nil
}

// verifyPSS requires exactly the stated length of the salt.
func (op *operation) verifyPSS(k *rsa.PublicKey, signature []byte) bool {
	if op.Salt < 0 || op.Salt >= len(signature) || rsa.VerifyPSS(k, op.Hash, op.Input, signature, &rsa.PSSOptions{SaltLength: op.Salt}) != nil {
		return false
	}
	if op.Salt > 0 {
		return true
	}
	// For crypto/rsa, 0 means any length. Without a salt, the end of the encoding is known (RFC 8017, section 9.1.1).
	h := op.Hash.New()
	h.Write(append(make([]byte, 8), op.Input...))
	encoded := new(big.Int).Exp(new(big.Int).SetBytes(signature), big.NewInt(int64(k.E)), k.N)
	return bytes.HasSuffix(encoded.FillBytes(make([]byte, len(signature))), append(h.Sum(nil), 0xbc))
}

func (op *operation) encrypt() (ciphertext []byte, err error) {
	k, err := op.publicKey()
	switch {
	case err != nil:
		return nil, err
	case op.Mechanism == pkcs11.CKM_RSA_PKCS:
		//lint:ignore SA1019 the program has chosen this padding
		ciphertext, err = rsa.EncryptPKCS1v15(rand.Reader, rsaKey(k), op.Input)
	case isOfferedHash(op.Hash) && isOfferedHash(op.MGF):
		ciphertext, err = rsa.EncryptOAEPWithOptions(rand.Reader, rsaKey(k), op.Input, &rsa.OAEPOptions{Hash: op.Hash, MGFHash: op.MGF, Label: op.Label})
	default:
		return nil, errMalformed
	}
	if errors.Is(err, rsa.ErrMessageTooLong) {
		return nil, refusal(pkcs11.CKR_DATA_LEN_RANGE, "%d bytes are too many for this key and padding", len(op.Input))
	}
	return ciphertext, err
}
