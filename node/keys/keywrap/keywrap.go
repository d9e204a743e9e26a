// Package keywrap reads and writes the files by which keys move to and from other systems: a fresh AES key under RSA-OAEP, followed by the
// key under RFC 5649, as in CKM_RSA_AES_KEY_WRAP. It only handles encodings. The cryptography happens in the HSM: see hsm/wrapped.go.
package keywrap

import (
	"crypto"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/hsm"
)

var (
	errCheckValue = errors.New(`a check value has 6 to 32 hexadecimal digits, such as 3f9a0c, or is a ciphertext that begins with "vault:"`)
	errTransit    = errors.New("the ciphertext is incomplete, or is not that of 16 zero bytes: let the transit engine encrypt plaintext=AAAAAAAAAAAAAAAAAAAAAA==")
)

// MaxFile is the largest file that is read, in bytes.
const MaxFile = 64 << 10

// HashNames lists the values of ParseHash, for help texts.
const HashNames = "sha1, sha256, sha384 or sha512"

// ParseHash returns the hash of RSA-OAEP and its MGF1, for a name such as "sha256" or "SHA-256". An empty name gives 0.
func ParseHash(name string) (crypto.Hash, error) {
	if name == "" {
		return 0, nil
	}

	plain := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
	for _, h := range []crypto.Hash{crypto.SHA1, crypto.SHA256, crypto.SHA384, crypto.SHA512} {
		if plain == HashName(h) {
			return h, nil
		}
	}
	return 0, fmt.Errorf("the hash %.32q is unknown: choose %s", name, HashNames)
}

// HashName returns the name of a hash in flags and in the API, such as "sha256".
func HashName(h crypto.Hash) string {
	return strings.ToLower(strings.ReplaceAll(h.String(), "-", ""))
}

// ParseCheckValue decodes the check value of an AES key, as HSMs print it, or as the transit engines of Vault and OpenBao encrypt it.
func ParseCheckValue(text string) ([]byte, error) {
	if ciphertext, found := strings.CutPrefix(strings.Trim(compact(text), `"`), "vault:"); found {
		return parseTransit(ciphertext)
	}

	digits := strings.TrimPrefix(strings.ToLower(compact(text)), "0x")
	value, err := hex.DecodeString(strings.ReplaceAll(digits, ":", ""))
	if err != nil || len(value) < 3 || len(value) > 16 {
		// The text is not quoted, because it may be the key itself.
		return nil, errCheckValue
	}
	return value, nil
}

// parseTransit decodes the version of a key and its ciphertext, such as "v1:8SDd…".
func parseTransit(text string) ([]byte, error) {
	_, encoded, _ := strings.Cut(text, ":")
	value, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(value) != hsm.GCMCheckSize {
		return nil, errTransit
	}
	return value, nil
}

func compact(text string) string { return strings.Join(strings.Fields(text), "") }

// Spell returns hashes with the names of HashName as people write them, such as "SHA-256 or SHA-1".
func Spell(names ...string) string {
	return strings.ReplaceAll(strings.Join(names, " or "), "sha", "SHA-")
}
