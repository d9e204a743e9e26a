package p11client

import (
	"crypto"
	"crypto/aes"
)

// Operations that use the HSM and change nothing. All but the last two need the proof.
var (
	OpSign    = Op[Sign, Data]{"sign"}
	OpDecrypt = Op[Decrypt, Data]{"decrypt"}
	OpSecret  = Op[Secret, Data]{"secret"}
	OpRandom  = Op[Random, Data]{"random"}

	// OpTryDecrypt fails with Unsupported if the HSM cannot decrypt with the key and the parameters. It ignores Decrypt.Data.
	OpTryDecrypt = Op[Decrypt, None]{"try-decrypt"}
)

// Limits, in bytes.
const (
	// MaxMessage bounds a message that is signed without hashing it first, as with ML-DSA. It fits a CRL with 300,000 entries of 53 bytes.
	// The module, the agent, the node and its HSM worker each have the whole message in memory.
	MaxMessage = 16 << 20

	MaxDigest = 32 << 10 // of the input of RSA and ECDSA, which use far less
	MaxAAD    = 32 << 10
	MaxRandom = 32 << 10
	MaxSecret = 64 << 10 // of the plain text or message for a secret key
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

	AESGCM Scheme = "aes-gcm" // these are for Secret
	AESCBC Scheme = "aes-cbc" // without padding
	HMAC   Scheme = "hmac"
)

// Sign requests a signature.
type Sign struct {
	Key    string      `cbor:"1,keyasint"` // Object.Ref of a private key
	Scheme Scheme      `cbor:"2,keyasint"`
	Data   []byte      `cbor:"3,keyasint"`
	Hash   crypto.Hash `cbor:"4,keyasint,omitempty"` // with RSAPSS: of the digest, and for MGF1
	Salt   int         `cbor:"5,keyasint,omitempty"` // with RSAPSS: its length in bytes

	// Message is what Data was computed from with MessageHash. It is for keys that allow only mechanisms that hash.
	Message     []byte      `cbor:"6,keyasint,omitempty"`
	MessageHash crypto.Hash `cbor:"7,keyasint,omitempty"`
}

// Secret requests an encryption, a decryption or a MAC with a secret key. It has the IV and the whole input, so the same request
// to another node has the same result, and never uses an IV for a second message.
type Secret struct {
	Key     string      `cbor:"1,keyasint"`
	Scheme  Scheme      `cbor:"2,keyasint"`
	Data    []byte      `cbor:"3,keyasint"`
	Decrypt bool        `cbor:"4,keyasint,omitempty"`
	Hash    crypto.Hash `cbor:"5,keyasint,omitempty"` // with HMAC
	IV      []byte      `cbor:"6,keyasint,omitempty"`
	AAD     []byte      `cbor:"7,keyasint,omitempty"` // with AESGCM, at most MaxAAD bytes
	Tag     int         `cbor:"8,keyasint,omitempty"` // with AESGCM: bytes at the end of the ciphertext
}

// Check returns an error if the parameters or the data do not fit the scheme.
func (r Secret) Check() error {
	size := len(r.Data)
	if r.Decrypt {
		size -= r.Tag
	}

	switch gcm := r.Scheme == AESGCM; {
	case gcm && (len(r.IV) < 8 || len(r.IV) > 128):
		return Errorf(Invalid, "the IV of AES-GCM has %d bytes: the program must supply 8 to 128, usually 12", len(r.IV))
	case gcm && (r.Tag < 12 || r.Tag > aes.BlockSize):
		return Errorf(Invalid, "the tag of AES-GCM must have 96 to 128 bits")
	case len(r.AAD) > MaxAAD:
		return Errorf(Invalid, "the additional data has %d bytes, and the limit is %d", len(r.AAD), MaxAAD)
	case !gcm && r.Tag|len(r.AAD) != 0:
		return Errorf(Invalid, "only AES-GCM has a tag and additional data")
	case r.Scheme == AESCBC && (len(r.IV) != aes.BlockSize || size%aes.BlockSize != 0):
		return Errorf(Invalid, "AES-CBC needs an IV of 16 bytes, and whole blocks")
	case r.Scheme == HMAC && (r.Decrypt || len(r.IV) > 0 || r.Hash < crypto.SHA224 || r.Hash > crypto.SHA512):
		return Errorf(Invalid, "HMAC takes only SHA-224, SHA-256, SHA-384 or SHA-512")
	case !gcm && r.Scheme != AESCBC && r.Scheme != HMAC:
		return Errorf(Invalid, "secret keys are not used with %.20q", r.Scheme)
	case size < 0 || size > MaxSecret:
		return Errorf(Invalid, "the data has %d bytes: it must have 0 to %d, besides a tag", size, MaxSecret)
	}

	return nil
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

// Data is the result of an operation.
type Data struct {
	Bytes []byte `cbor:"1,keyasint"`
}
