package hsm

import (
	"context"
	"crypto"
	"crypto/rsa"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// Mechanisms that take their parameters from a Method, and those for decryption.
const (
	RSAPSS  Mechanism = "rsa-pss"  // data is a digest
	RSAOAEP Mechanism = "rsa-oaep" // only for decryption, which also takes RSAPKCS1
)

// A Method is a mechanism with its parameters.
type Method struct {
	Mechanism Mechanism
	Hash      crypto.Hash // RSAPSS: of the digest, and for MGF1; RSAOAEP: of the label
	Salt      int         // RSAPSS: its length in bytes
	MGFHash   crypto.Hash // RSAOAEP
	Label     []byte      // RSAOAEP
	Hashes    crypto.Hash // for a signature: the data is the message, and the token hashes it with this function
}

// mechanismNumbers are those of PKCS#11.
var mechanismNumbers = map[Mechanism]uint32{RSAPKCS1: 0x01, RSAOAEP: 0x09, RSAPSS: 0x0D, MLDSA: 0x1D, ECDSA: 0x1041, ECDH: 0x1050, EdDSA: 0x1057}

// Allows reports whether the key's CKA_ALLOWED_MECHANISMS, if it has any, include the mechanism of a Method.
func (k Key) Allows(m Mechanism) bool {
	return k.AllowsNumber(mechanismNumbers[m])
}

// hashingNumbers are the mechanisms that hash a message and sign it.
var hashingNumbers = map[Mechanism]map[crypto.Hash]uint32{
	RSAPKCS1: {crypto.SHA1: 0x06, crypto.SHA224: 0x46, crypto.SHA256: 0x40, crypto.SHA384: 0x41, crypto.SHA512: 0x42},
	RSAPSS:   {crypto.SHA1: 0x0E, crypto.SHA224: 0x47, crypto.SHA256: 0x43, crypto.SHA384: 0x44, crypto.SHA512: 0x45},
	ECDSA:    {crypto.SHA1: 0x1042, crypto.SHA224: 0x1043, crypto.SHA256: 0x1044, crypto.SHA384: 0x1045, crypto.SHA512: 0x1046},
}

// Number returns the mechanism's number in PKCS#11, or 0 if there is none.
func (m Method) Number() uint32 {
	if m.Hashes != 0 {
		return hashingNumbers[m.Mechanism][m.Hashes]
	}
	return mechanismNumbers[m.Mechanism]
}

// AllowsNumber is Allows for the number of a mechanism.
func (k Key) AllowsNumber(number uint32) bool {
	return len(k.Mechanisms) == 0 || slices.Contains(k.Mechanisms, number)
}

// Module returns the module of the token.
func (t *Token) Module() *Module { return t.module }

// Sign returns a signature in the format of PKCS#11. The caller must verify it, because the key's handle may now refer to another key.
func (t *Token) Sign(ctx context.Context, key Key, m Method, data []byte) ([]byte, error) {
	signature, err := t.withLoaded(ctx, key, func(ref Ref) ([]byte, error) { return t.sign(ctx, ref, m, data) })
	if CodeOf(err) == Device && t.Profile().RSADecrypts && key.Type == pubkey.RSA && key.Usage&UseDecrypt == 0 {
		err = &Error{Code: Unsupported, Object: "key " + key.Name(), Detail: "it signs digests only with RSA keys that may also decrypt: create such a key"}
	}
	return signature, err
}

func (t *Token) sign(ctx context.Context, key Ref, m Method, data []byte) ([]byte, error) {
	if len(data) == 0 || len(data) > MaxSign {
		return nil, &Error{Code: BadInput, Object: t.name(), Detail: fmt.Sprintf("1 to %d bytes can be signed, not %d", MaxSign, len(data))}
	}
	r, err := once[BytesReply](ctx, t.module, OpSign, SignArgs{t.Serial, key, m.Mechanism, data, m.Hash, m.Salt, m.Hashes}, keyDeadline)
	return r.Bytes, err
}

// Decrypt decrypts with an RSA key. Whatever is wrong with a ciphertext of the right length, the error is BadCiphertext, without
// details. It is NoKey if the key's handle now refers to another key.
func (t *Token) Decrypt(ctx context.Context, key Key, m Method, ciphertext []byte) ([]byte, error) {
	public, err := pubkey.Parse(key.Public)
	if err != nil || public.Type != pubkey.RSA {
		return nil, &Error{Code: BadInput, Object: "key " + key.Name(), Detail: "only RSA keys decrypt"}
	}
	modulus, _ := public.Numbers()
	if len(ciphertext) != len(modulus) || len(m.Label) > MaxOAEPLabel {
		return nil, &Error{Code: BadInput, Object: "key " + key.Name(), Detail: "ciphertext or label of impossible size"}
	}
	return t.withLoaded(ctx, key, func(ref Ref) ([]byte, error) {
		r, err := once[BytesReply](ctx, t.module, OpDecrypt, DecryptArgs{t.Serial, ref, modulus, m, ciphertext}, keyDeadline)
		return r.Bytes, err
	})
}

// Random returns bytes from the token's generator.
func (t *Token) Random(ctx context.Context, length int) ([]byte, error) {
	if length < 1 || length > MaxRandom {
		return nil, &Error{Code: BadInput, Object: t.name(), Detail: fmt.Sprintf("1 to %d random bytes can be requested", MaxRandom)}
	}
	r, err := once[BytesReply](ctx, t.module, OpRandom, RandomArgs{t.Serial, length}, keyDeadline)
	return r.Bytes, err
}

// An Algorithm is the only way in which a key signs, on devices that fix that when the key is created. The zero value allows all.
type Algorithm struct {
	Fixed bool
	PSS   bool        // RSA-PSS, and not PKCS #1 v1.5
	Hash  crypto.Hash // zero: any
}

// Allows reports whether the key can sign with opts.
func (a Algorithm) Allows(opts crypto.SignerOpts) bool {
	_, pss := opts.(*rsa.PSSOptions)
	return !a.Fixed || (pss == a.PSS && (a.Hash == 0 || a.Hash == opts.HashFunc()))
}

// Of names the algorithm of a key of some type, such as "RSA-PSS with SHA-256".
func (a Algorithm) Of(keyType string) string {
	name := "RSA PKCS #1 v1.5"
	if keyType == "EC" {
		name = "ECDSA"
	} else if a.PSS {
		name = "RSA-PSS"
	}
	if a.Hash != 0 {
		name += " with " + a.Hash.String()
	}
	return name
}
