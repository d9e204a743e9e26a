package hsm

import (
	"context"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// VerifyProof checks the proof of a private key: a signature over challenge that public (SPKI, DER)
// verifies. Signatures are those of JWS (RFC 7518, RFC 8037), so that a receipt with them can be checked
// with public tools.
func VerifyProof(public, challenge, proof []byte) error {
	k, err := pubkey.Parse(public)
	if err != nil {
		return &Error{Code: NotProved, Detail: err.Error()}
	}
	if !k.Verify(challenge, proof) {
		return &Error{Code: NotProved, Detail: "its signature does not verify with the promised public key"}
	}
	return nil
}

// MLDSA is pure ML-DSA with an empty context; the data is the message.
const MLDSA Mechanism = "ml-dsa"

var proofMechanisms = map[string]Mechanism{
	pubkey.EC: ECDSA, pubkey.RSA: RSAPKCS1, pubkey.Ed25519: EdDSA, pubkey.MLDSA44: MLDSA, pubkey.MLDSA65: MLDSA, pubkey.MLDSA87: MLDSA,
}

// ProofInput says what a key signs as its proof, and how.
func ProofInput(key Key, challenge []byte) (Mechanism, []byte, error) {
	k, err := pubkey.Parse(key.Public)
	if err != nil {
		return "", nil, &Error{Code: NoPublicKey, Object: "key " + key.Name(), Detail: err.Error()}
	}
	m, ok := proofMechanisms[k.Type]
	if !ok {
		return "", nil, &Error{Code: Unsupported, Detail: "proof of a key of type " + k.Type}
	}
	return m, k.Input(challenge), nil
}

// Prove lets a key that is on the token sign a challenge, as an import does.
func (t *Token) Prove(key Key, challenge []byte) ([]byte, error) {
	mechanism, data, err := ProofInput(key, challenge)
	if err != nil {
		return nil, err
	}
	proof, err := t.sign(context.Background(), key.Ref, Method{Mechanism: mechanism}, data)
	if err != nil {
		return nil, err
	}
	return proof, VerifyProof(key.Public, challenge, proof)
}
