package hsm

import (
	"context"
	"crypto"
	"fmt"
)

// The types of secret keys that a token creates.
const (
	AES     = "AES"
	Generic = "generic" // for HMAC
)

// Secret reports whether the key is a secret key, and not a pair.
func (s KeySpec) Secret() bool { return s.Type == AES || s.Type == Generic }

// SecretUsage returns what a new secret key of a type may do, at most.
func SecretUsage(keyType string) Usage {
	if keyType == AES {
		return UseEncrypt | UseDecrypt
	}
	return UseSign | UseVerify
}

// ProtectsKeys are the usages by which a secret key protects or yields other keys. Its ordinary operations could reveal those.
const ProtectsKeys = UseWrap | UseUnwrap | UseDerive

// The mechanisms for secret keys.
const (
	AESGCM Mechanism = "aes-gcm"
	AESCBC Mechanism = "aes-cbc" // without padding
	HMAC   Mechanism = "hmac"
)

// MaxSecretInput limits the data of an operation with a secret key, in bytes.
const MaxSecretInput = 128 << 10

// A SecretOp is an encryption, a decryption or a MAC with a secret key.
type SecretOp struct {
	Mechanism Mechanism
	Decrypt   bool
	Hash      crypto.Hash // HMAC
	IV        []byte
	AAD       []byte // AESGCM
	Tag       int    // AESGCM: bytes at the end of the ciphertext
	Data      []byte
}

// Usage returns the usage that a key needs for the operation.
func (op SecretOp) Usage() Usage {
	switch {
	case op.Mechanism == HMAC:
		return UseSign
	case op.Decrypt:
		return UseDecrypt
	}
	return UseEncrypt
}

// Size returns the size of the result. Hash must be valid.
func (op SecretOp) Size() int {
	switch {
	case op.Mechanism == HMAC:
		return op.Hash.Size()
	case op.Decrypt:
		return len(op.Data) - op.Tag
	}
	return len(op.Data) + op.Tag
}

// Number returns the mechanism's number in PKCS#11, or 0 if there is none.
func (op SecretOp) Number() uint32 {
	switch op.Mechanism {
	case AESGCM:
		return 0x1087
	case AESCBC:
		return 0x1082
	case HMAC:
		return hmacNumbers[op.Hash]
	}
	return 0
}

var hmacNumbers = map[crypto.Hash]uint32{crypto.SHA224: 0x256, crypto.SHA256: 0x251, crypto.SHA384: 0x261, crypto.SHA512: 0x271}

// SecretArgs are the arguments of OpSecret.
type SecretArgs struct {
	Serial string
	Ref    Ref
	ID     []byte // this and the label must be those of the object
	Label  string
	Op     SecretOp
}

// UseSecret encrypts, decrypts or computes a MAC. The error is BadCiphertext for a wrong tag, and NoKey if the key's handle now
// refers to an object with other names, or to one that has any usage of ProtectsKeys.
func (t *Token) UseSecret(ctx context.Context, key Key, op SecretOp) ([]byte, error) {
	if err := op.check(key); err != nil {
		return nil, err
	}
	return t.withLoaded(ctx, key, func(ref Ref) ([]byte, error) {
		r, err := once[BytesReply](ctx, t.module, OpSecret, SecretArgs{t.Serial, ref, key.ID, key.Label, op}, keyDeadline)
		return r.Bytes, err
	})
}

func (op SecretOp) check(key Key) error {
	if op.Number() == 0 || op.Tag < 0 || op.Size() < 0 || len(op.Data)+len(op.AAD)+len(op.IV)+op.Tag > MaxSecretInput {
		return &Error{Code: BadInput, Object: "key " + key.Name(), Detail: fmt.Sprintf("%.20q with these parameters is not offered", op.Mechanism)}
	}
	return nil
}

// Catalog is what a token says that it can do.
type Catalog struct {
	Mechanisms []MechanismInfo
	Secrets    []KeySpec // the kinds of secret keys that it creates
}

// MechanismInfo is a mechanism with its smallest and largest key in bits. Only RSA has those: modules disagree on the units of others.
type MechanismInfo struct{ Number, Min, Max uint }

// Catalog returns the token's mechanisms, and the secret keys that it creates.
func (t *Token) Catalog(ctx context.Context) (Catalog, error) {
	return once[Catalog](ctx, t.module, OpCatalog, TokenArgs{t.Serial}, openDeadline)
}
