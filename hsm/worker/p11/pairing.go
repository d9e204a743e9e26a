// This file has what is known of an object's public key, and the proof that a private key belongs to it.

package p11

import (
	"cmp"
	"crypto"
	"crypto/rand"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A Proof is a private key's response to a challenge. Only its public key matches it.
type Proof struct {
	Signing   SignMethod
	Message   []byte
	Signature []byte
	Secret    []byte // instead of a signature, for a key that may not sign: the ECDH secret with tokens.ECDHPartner
}

func (p Proof) Made() bool { return len(p.Signature)+len(p.Secret) > 0 }

// A SignMethod is a signature mechanism with its hash.
type SignMethod struct {
	Mechanism uint
	Hash      crypto.Hash // 0: the message itself is signed
	Hashes    bool        // the module computes the hash
}

func (s SignMethod) Digest(message []byte) []byte {
	if s.Hash == 0 {
		return message
	}
	h := s.Hash.New()
	h.Write(message)
	return h.Sum(nil)
}

// Input returns the data to pass to the module.
func (s SignMethod) Input(message []byte) []byte {
	if s.Hashes {
		return message
	}
	return s.Digest(message)
}

// Challenge is random in each process, so that no response can be prepared in advance.
var Challenge = sync.OnceValue(func() []byte {
	b := make([]byte, 32)
	rand.Read(b)
	return append([]byte("keyferry: which public key belongs to this key? "), b...)
})

// Matches reports whether a public key belongs to the private key that made the proof.
func (p Proof) Matches(public *pubkey.Key) bool {
	if public.Type == pubkey.EC {
		return public.VerifyDigest(p.Signing.Digest(p.Message), p.Signature)
	}
	return public.Verify(p.Message, p.Signature)
}

// A Pairing holds what is known of an object's public key.
type Pairing struct {
	Kind          string               // the curve, or else the key type; empty if such a key cannot be verified
	Public        []byte               // SubjectPublicKeyInfo; for a private key in doubt, the only plausible one, or nil
	Unverified    hsm.UnverifiedReason // why a private key is not verified
	Proof         Proof                // kept while no public key matches it, so that the key need not sign again
	PublicOnToken bool                 // the token had the public key as an object or certificate when it was verified
}

// OnCurve reports whether the key signs by ECDSA, where the public key can be computed from a signature.
func (p Pairing) OnCurve() bool { return pubkey.Params(p.Kind) != nil }

// OwnPairing returns what an object's own attributes say about its public key.
func (o Object) OwnPairing() Pairing {
	switch kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE); {
	case o.Class == pkcs11.CKO_CERTIFICATE:
		if k, err := pubkey.OfCertificate(o.Values[pkcs11.CKA_VALUE]); err == nil {
			return Pairing{Kind: cmp.Or(k.Curve, k.Type), Public: k.DER()}
		}
	case o.Class == pkcs11.CKO_SECRET_KEY:
	case kt == pkcs11.CKK_RSA:
		return Pairing{Kind: pubkey.RSA, Public: PublicOf(o)}
	case kt == pkcs11.CKK_EC:
		return Pairing{Kind: pubkey.CurveOf(o.Values[pkcs11.CKA_EC_PARAMS]), Public: PublicOf(o)}
	case kt == KeyTypeEdwards || kt == KeyTypeMontgomery:
		return Pairing{Kind: pubkey.EdwardsOf(o.Values[pkcs11.CKA_EC_PARAMS]), Public: PublicOf(o)}
	case kt == KeyTypeMLDSA:
		return Pairing{Kind: o.MLDSAType(), Public: PublicOf(o)}
	}

	return Pairing{}
}
