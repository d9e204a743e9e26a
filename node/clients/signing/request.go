package signing

import (
	"cmp"
	"crypto"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A Request asks for a signature.
type Request struct {
	Slot      string `json:"slot,omitempty"`    // optional; if given, it must be the slot of the client
	Key       string `json:"key"`               // the label, ID or fingerprint of the key
	Mechanism string `json:"mechanism"`         // "rsa-pkcs1", "rsa-pss", "ecdsa", "ecdsa-raw", "ed25519" or "ml-dsa"; required
	Hash      string `json:"hash,omitempty"`    // "sha256", "sha384" or "sha512"; required, except with Ed25519 and ML-DSA
	Digest    string `json:"digest,omitempty"`  // the digest in base64; required, except with Ed25519 and ML-DSA
	Message   string `json:"message,omitempty"` // only with Ed25519 and ML-DSA: the message in base64, up to 32 KiB before encoding
}

// Mechanisms.
const (
	RSAPKCS1 = "rsa-pkcs1"
	RSAPSS   = "rsa-pss" // with a salt as long as the digest
	ECDSA    = "ecdsa"   // ASN.1, as X.509 and TLS have it
	ECDSARaw = "ecdsa-raw"
	Ed25519  = "ed25519"
	MLDSA    = "ml-dsa"   // pure, with an empty context, as X.509 has it
	RSAOAEP  = "rsa-oaep" // only for decryption
)

var mechanisms = []string{RSAPKCS1, RSAPSS, ECDSA, ECDSARaw, Ed25519, MLDSA}

var schemes = map[string]p11client.Scheme{RSAPKCS1: p11client.RSAPKCS1, RSAPSS: p11client.RSAPSS, ECDSA: p11client.ECDSA, ECDSARaw: p11client.ECDSA,
	Ed25519: p11client.EdDSA, MLDSA: p11client.MLDSA}

// signWhole names the algorithms of the mechanisms that sign messages, and not their digests.
var signWhole = map[string]string{Ed25519: "Ed25519", MLDSA: "ML-DSA"}

var hashes = map[string]crypto.Hash{"sha256": crypto.SHA256, "sha384": crypto.SHA384, "sha512": crypto.SHA512}

// maxMessage bounds what is signed whole over HTTPS: with base64 it fits into the body of a request.
const maxMessage = 32 << 10

func invalid(format string, args ...any) *Error { return fail(400, "invalid", format, args...) }

func (r Request) toProtocol() (p11client.Sign, error) {
	var o p11client.Sign
	if !slices.Contains(mechanisms, r.Mechanism) {
		return o, invalid("the mechanism %q is not known: use one of %s", acts.Clipped(r.Mechanism), strings.Join(mechanisms, ", "))
	}

	o.Scheme = schemes[r.Mechanism]
	name := "digest"
	text := r.Digest
	algorithm, whole := signWhole[r.Mechanism]
	if whole {
		name = "message"
		text = r.Message
		if r.Digest != "" || r.Hash != "" {
			return o, invalid("%s signs messages, not digests: send \"message\", without \"digest\" and \"hash\"", algorithm)
		}
	} else if r.Message != "" {
		return o, invalid("only Ed25519 and ML-DSA sign messages: send the \"digest\" of the message instead")
	}

	var err error
	if o.Data, err = base64.StdEncoding.DecodeString(text); err != nil {
		return o, invalid("the %s is not base64", name)
	}

	if whole {
		if len(o.Data) == 0 || len(o.Data) > maxMessage {
			return o, invalid("the message has %d bytes: it must have 1 to %d", len(o.Data), maxMessage)
		}
		return o, nil
	}

	hash, ok := hashes[r.Hash]
	if !ok {
		return o, unknownHash(r.Hash, hashes)
	}
	if len(o.Data) != hash.Size() {
		return o, invalid("the digest has %d bytes, and a %s digest has %d: send it as base64 of the bytes, not of hexadecimal digits",
			len(o.Data), r.Hash, hash.Size())
	}

	switch r.Mechanism {
	case RSAPKCS1:
		o.Data = hsm.DigestInfo(hash, o.Data)
	case RSAPSS:
		o.Hash = hash
		o.Salt = hash.Size()
	}
	return o, nil
}

func unknownHash(name string, known map[string]crypto.Hash) error {
	return invalid("the hash %q is not known: use one of %s", acts.Clipped(name), strings.Join(slices.Sorted(maps.Keys(known)), ", "))
}

// mechanisms returns the mechanisms with which the key signs.
func (k *key) mechanisms() []string {
	return slices.DeleteFunc(slices.Clone(mechanisms), func(name string) bool {
		scheme := schemes[name]
		return !k.hasScheme(scheme) || !k.Allows(hsm.Mechanism(scheme)) || (k.Algorithm.Fixed && k.Algorithm.PSS != (scheme == p11client.RSAPSS))
	})
}

// A DecryptRequest asks for a decryption.
type DecryptRequest struct {
	Slot       string `json:"slot,omitempty"`     // optional; if given, it must be the slot of the client
	Key        string `json:"key"`                // the label, ID or fingerprint of an RSA key
	Mechanism  string `json:"mechanism"`          // "rsa-oaep" or "rsa-pkcs1"; required
	Ciphertext string `json:"ciphertext"`         // in base64; required
	Hash       string `json:"hash,omitempty"`     // "sha1", "sha224", "sha256", "sha384" or "sha512"; required with "rsa-oaep"
	MGFHash    string `json:"mgf_hash,omitempty"` // the hash for MGF1 with "rsa-oaep"; by default the same
	Label      string `json:"label,omitempty"`    // the label of "rsa-oaep" in base64, up to 1 KiB before encoding; none by default
}

func (r DecryptRequest) toProtocol() (o p11client.Decrypt, err error) {
	if o.Data, err = base64.StdEncoding.DecodeString(r.Ciphertext); err != nil {
		return o, invalid("the ciphertext is not base64")
	}

	switch r.Mechanism {
	case RSAPKCS1:
		o.Scheme = p11client.RSAPKCS1
		if r.Hash != "" || r.MGFHash != "" || r.Label != "" {
			return o, invalid("only %s takes \"hash\", \"mgf_hash\" and \"label\"", RSAOAEP)
		}
	case RSAOAEP:
		o.Scheme, o.Hash, o.MGFHash = p11client.RSAOAEP, paddingHashes[r.Hash], paddingHashes[cmp.Or(r.MGFHash, r.Hash)]
		if o.Hash == 0 {
			return o, unknownHash(r.Hash, paddingHashes)
		}
		if o.MGFHash == 0 {
			return o, unknownHash(r.MGFHash, paddingHashes)
		}
		if o.Label, err = base64.StdEncoding.DecodeString(r.Label); err != nil {
			return o, invalid("the label is not base64")
		}
	default:
		return o, invalid("the mechanism %q is not known: use %s or %s", acts.Clipped(r.Mechanism), RSAOAEP, RSAPKCS1)
	}

	return o, nil
}
