package p11client

import "crypto"

// Operations that use the HSM and change nothing. Sign and decrypt need the proof.
var (
	OpSign    = Op[Sign, Data]{"sign"}
	OpDecrypt = Op[Decrypt, Data]{"decrypt"}
	OpRandom  = Op[Random, Data]{"random"}
)

// Limits, in bytes.
const (
	MaxMessage = 32 << 10 // of a message that is signed without hashing it first
	MaxRandom  = 32 << 10
)

// A Scheme is a signature or encryption scheme.
type Scheme string

// The schemes, each with the content of Sign.Data.
const (
	RSAPKCS1 Scheme = "rsa-pkcs1" // the data to pad, usually a DigestInfo
	RSAPSS   Scheme = "rsa-pss"   // a digest
	RSAOAEP  Scheme = "rsa-oaep"  // only for decryption
	ECDSA    Scheme = "ecdsa"     // a digest of any length; the signature is r and s, as in PKCS#11
	EdDSA    Scheme = "eddsa"     // the message
	MLDSA    Scheme = "ml-dsa"    // the message; the context is empty
)

// Sign requests a signature.
type Sign struct {
	Key    string      `cbor:"1,keyasint"` // Object.Ref of a private key
	Scheme Scheme      `cbor:"2,keyasint"`
	Data   []byte      `cbor:"3,keyasint"`
	Hash   crypto.Hash `cbor:"4,keyasint,omitempty"` // with RSAPSS: of the digest, and for MGF1
	Salt   int         `cbor:"5,keyasint,omitempty"` // with RSAPSS: its length in bytes
}

// Decrypt requests the plain text of an RSA ciphertext.
type Decrypt struct {
	Key     string      `cbor:"1,keyasint"`
	Scheme  Scheme      `cbor:"2,keyasint"` // RSAPKCS1 or RSAOAEP
	Data    []byte      `cbor:"3,keyasint"`
	Hash    crypto.Hash `cbor:"4,keyasint,omitempty"` // this and the following only with RSAOAEP
	MGFHash crypto.Hash `cbor:"5,keyasint,omitempty"`
	Label   []byte      `cbor:"6,keyasint,omitempty"`
}

// Random requests random bytes from the HSM.
type Random struct {
	Length int `cbor:"1,keyasint"`
}

// Data is a signature, a plain text or random bytes.
type Data struct {
	Bytes []byte `cbor:"1,keyasint"`
}
