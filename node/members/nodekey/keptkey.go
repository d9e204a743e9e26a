package nodekey

import (
	"bytes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/acts"
	"golang.org/x/crypto/argon2"
)

// sealedFormat is the first field of node.key.sealed.
const sealedFormat = "keyferry-node-key-1"

// A sealedKey is the content of node.key.sealed: the node key, encrypted under a passphrase or a TPM.
type sealedKey struct {
	Format    string       `json:"format"`
	Protector string       `json:"protector"` // model.ByPassphrase or model.ByTPM
	Argon2    *argonParams `json:"argon2id,omitempty"`
	Sealed    []byte       `json:"sealed,omitempty"` // AES-256-GCM under the key that argon2id derives from the passphrase
	TPM       *tpmBlob     `json:"tpm,omitempty"`

	Retired []byte `json:"retired,omitempty"` // the rest of the keyring, with AES-256-GCM under the node key
}

// retiredName is the associated data of sealedKey.Retired.
const retiredName = "retired node keys"

// argonParams are the parameters of argon2id (RFC 9106).
type argonParams struct {
	Salt    []byte `json:"salt"`
	Passes  uint32 `json:"passes"`
	Memory  uint32 `json:"memory"` // KiB
	Threads uint8  `json:"threads"`
}

// defaultArgon is the choice of RFC 9106, section 4, if 2 GiB are too much: 64 MiB, three passes, four lanes. Tests lower it.
var defaultArgon = argonParams{Passes: 3, Memory: 64 << 10, Threads: 4}

const (
	keySalt = 16

	minPassphrase = 12      // characters
	MaxPassphrase = 1 << 10 // bytes
	maxSealedSize = 1 << 20
)

// ErrPassphrase reports that a passphrase does not open the node key.
var ErrPassphrase = errors.New("this is not the passphrase of the node key")

// CheckPassphrase validates a new passphrase.
func CheckPassphrase(typed []byte) error {
	passphrase := secrets.Canonical(typed)
	defer clear(passphrase)

	switch {
	case !utf8.Valid(typed):
		return acts.Refuse("the passphrase is not valid UTF-8")
	case utf8.RuneCount(passphrase) < minPassphrase:
		return acts.Refuse("the passphrase has %d characters; it needs at least %d", utf8.RuneCount(passphrase), minPassphrase)
	case len(passphrase) > MaxPassphrase:
		return acts.Refuse("the passphrase has %d bytes; at most %d are allowed", len(passphrase), MaxPassphrase)
	case bytes.ContainsAny(typed, "\r\n\x00"):
		return acts.Refuse("the passphrase must be one line")
	}
	return nil
}

// readPassphrases returns the passphrases that a file can stand for: its line with and without the spaces around it. The spaces count if the
// passphrase was set by piping the same file into a command.
func readPassphrases(path string) ([][]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("the file with the passphrase of the node key: %w", err)
	}
	defer clear(b)

	text, err := files.Text(b)
	if err != nil {
		return nil, fmt.Errorf("the file with the passphrase of the node key, %s: %w", path, err)
	}

	line := bytes.TrimRight(text, "\n")
	return slices.CompactFunc([][]byte{line, bytes.Clone(bytes.TrimSpace(line))}, bytes.Equal), nil
}

// readSealed reads node.key.sealed.
func readSealed(path string) (sealedKey, error) {
	var k sealedKey
	b, err := os.ReadFile(path)
	if err != nil {
		return k, err
	}

	d := json.NewDecoder(bytes.NewReader(b[:min(len(b), maxSealedSize)]))
	d.DisallowUnknownFields()
	if err := d.Decode(&k); err != nil || k.Format != sealedFormat {
		return k, fmt.Errorf("%s cannot be read: it is damaged, or was written by another version. Restore it from a backup", path)
	}

	switch a := k.Argon2; {
	case k.Protector == model.ByTPM && k.TPM != nil:
	case k.Protector == model.ByPassphrase && a != nil && len(a.Salt) == keySalt && a.Passes >= 1 && a.Passes <= 16 &&
		a.Memory >= 8 && a.Memory <= 1<<20 && a.Threads >= 1 && a.Threads <= 16:
	default:
		return k, fmt.Errorf("%s says that the node key is protected by %q, in a form that this version does not support", path, k.Protector)
	}
	return k, nil
}

// sealRing encrypts the node key under the protector by, and the retired keys under the node key, because a TPM takes only 128 bytes.
func sealRing(cfg SealConfig, by string, ring keyring, passphrase []byte) (sealedKey, error) {
	k, err := sealKey(cfg, by, ring.current(), passphrase)
	if err != nil {
		return k, err
	}

	aead, err := newCipher(ring.current())
	if err != nil {
		return k, err
	}
	k.Retired = aead.Seal(nil, nil, ring.retired(), []byte(retiredName))
	return k, nil
}

// sealKey encrypts the node key under the protector by.
func sealKey(cfg SealConfig, by string, key, passphrase []byte) (sealedKey, error) {
	k := sealedKey{Format: sealedFormat, Protector: by}
	if by == model.ByTPM {
		blob, err := tpmSeal(cfg.TPM, key)
		k.TPM = &blob
		return k, err
	}

	terms := defaultArgon
	terms.Salt = make([]byte, keySalt)
	rand.Read(terms.Salt)
	k.Argon2 = &terms

	canonical := secrets.Canonical(passphrase)
	defer clear(canonical)
	aead, err := k.Argon2.cipher(canonical)
	if err != nil {
		return k, err
	}
	k.Sealed = aead.Seal(nil, nil, key, []byte(sealedFormat))
	return k, nil
}

// open decrypts the keyring.
func (k sealedKey) open(cfg SealConfig, passphrase []byte) (keyring, error) {
	key, err := k.openKey(cfg, passphrase)
	if err != nil || k.Retired == nil {
		return key, err
	}
	defer clear(key)

	aead, err := newCipher(key)
	if err != nil {
		return nil, err
	}

	retired, err := aead.Open(nil, nil, k.Retired, []byte(retiredName))
	if err != nil {
		return nil, fmt.Errorf("the earlier keys in %s are damaged: restore that file from a backup", sealedFile)
	}
	defer clear(retired)
	return slices.Concat(key, retired), nil
}

// openKey decrypts the node key.
func (k sealedKey) openKey(cfg SealConfig, passphrase []byte) ([]byte, error) {
	if k.Protector == model.ByTPM {
		return tpmOpen(cfg.TPM, *k.TPM)
	}

	forms := secrets.Forms(passphrase)
	defer secrets.Clear(forms)
	for _, form := range forms {
		if len(form) > MaxPassphrase {
			continue
		}
		aead, err := k.Argon2.cipher(form)
		if err != nil {
			return nil, err
		}
		if key, err := aead.Open(nil, nil, k.Sealed, []byte(sealedFormat)); err == nil {
			return key, nil
		}
	}
	return nil, ErrPassphrase
}

func (a *argonParams) cipher(passphrase []byte) (cipher.AEAD, error) {
	key := argon2.IDKey(passphrase, a.Salt, a.Passes, a.Memory, a.Threads, 32)
	defer clear(key)
	return newCipher(key)
}
