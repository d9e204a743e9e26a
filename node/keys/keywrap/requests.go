package keywrap

import "time"

// The periods for which an import key is valid.
const (
	DefaultPeriod = 24 * time.Hour
	MaxPeriod     = 30 * 24 * time.Hour
)

// EndedWords tells a person that an import has ended its import key.
const EndedWords = "The import key was destroyed, because the key is in a key domain."

// An ImportKey is an RSA key in one node's token, for which another system wraps keys.
type ImportKey struct {
	Slot        string    `json:"slot"`
	Node        string    `json:"node"`        // The node whose token has the private key. Send the wrapped key there.
	Fingerprint string    `json:"fingerprint"` // The SHA-256 of the public key in DER.
	PublicKey   string    `json:"public_key"`  // RSA 3072, as SubjectPublicKeyInfo in PEM.
	Expires     time.Time `json:"expires"`
	Hashes      []string  `json:"hashes"`     // The hashes that the HSM has for RSA-OAEP and MGF1, such as "sha256". The first is preferred.
	SingleUse   bool      `json:"single_use"` // The slot has a key domain, so the import key is destroyed after one import.
}

// A WrappedKey is a key that another system has wrapped, with what identifies it.
type WrappedKey struct {
	// The file: an AES key under RSA-OAEP, followed by the key under RFC 5649. The file itself may be raw, base64, hexadecimal or Azure's JSON.
	Wrapped []byte `json:"wrapped"`
	// For a private key: a file with its public key or certificate, in PEM or DER.
	Public []byte `json:"public,omitempty"`
	// For an AES key: its check value, as 6 to 32 hexadecimal digits. From Vault or OpenBao: the ciphertext of 16 null bytes, "vault:v1:…".
	CheckValue string `json:"check_value,omitempty"`
	// The hash of RSA-OAEP: "sha1", "sha256", "sha384" or "sha512". By default, each one that the HSM has is tried.
	Hash string `json:"hash,omitempty"`
}

// Checked is what a node has found in a wrapped file without importing it.
type Checked struct {
	Fingerprint    string `json:"fingerprint,omitempty"` // Of the key in the file, if an import key of the node opens it.
	Problem        string `json:"problem,omitempty"`     // Otherwise, why none does.
	ImportKeyEnded bool   `json:"import_key_ended"`      // The import key was destroyed, because the key is in a key domain.
}
