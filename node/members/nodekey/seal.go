package nodekey

import (
	"crypto/cipher"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/store"
)

// SealConfig lists the protectors that are available for the node key.
type SealConfig struct {
	PassphraseFile string // a file with the passphrase, such as a systemd credential; if empty, a user enters it
	TPM            string // device (/dev/tpmrm0) or Unix socket of a TPM 2.0; none: there is no TPM to use
}

// Sealing says what protects the codes that a node keeps.
type Sealing struct {
	Protector string `json:"protector"`        // model.ByFile, model.ByPassphrase, model.ByCredential or model.ByTPM
	Where     string `json:"where"`            // the same as text
	Risk      string `json:"risk"`             // what that means when the machine is stolen, or restarts
	Sealed    string `json:"sealed,omitempty"` // why the node is sealed; empty if it is not
	NoTPM     string `json:"no_tpm,omitempty"` // why no TPM can protect the node key; empty if one can
}

func (s Sealing) String() string { return s.Where }

// ErrSealed reports that the node key is not open yet, so the node can do nothing.
var ErrSealed = errors.New("this node is sealed: run \"keyferry unseal\" on it")

// A Key encrypts with AES-256-GCM under the node key, whose protector decides how it is stored.
type Key struct {
	dir string
	cfg SealConfig

	mu           sync.Mutex
	ring         keyring       // nil while the node is sealed
	ciphers      []cipher.AEAD // of the keys in ring
	by           string        // protector
	interactive  bool          // the passphrase has to be entered by a user
	sealedReason error         // why the node is sealed
}

// Files in the data directory. node.key is the plain keyring, and takes precedence over node.key.sealed. node.key.old is a node.key that
// is being wiped.
const (
	keyFile    = "node.key"
	sealedFile = "node.key.sealed"
	wipedFile  = "node.key.old"
)

// Open loads the node key, or creates the first one. A key that does not open leaves the node sealed.
func Open(dir string, cfg SealConfig) (*Key, error) {
	k := &Key{dir: dir, cfg: cfg}
	if err := k.sweep(); err != nil {
		return nil, fmt.Errorf("node key: %w", err)
	}

	key, err := os.ReadFile(k.path(keyFile))
	switch {
	case err == nil:
		return k, k.use(key, model.ByFile)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("node key: %w", err)
	}

	kept, err := readSealed(k.path(sealedFile))
	if errors.Is(err, fs.ErrNotExist) {
		key = keyring{}.renewed()
		if err := store.WriteFile(k.path(keyFile), key); err != nil {
			return nil, fmt.Errorf("node key: %w", err)
		}
		return k, k.use(key, model.ByFile)
	}

	if err != nil {
		return nil, err
	}

	k.by = kept.Protector
	k.interactive = true
	k.sealedReason = k.openUnattended(kept)
	return k, nil
}

// sweep wipes the remains of an interrupted Protect: a partly written key, and a plain key whose replacement was verified.
func (k *Key) sweep() error {
	left, err := filepath.Glob(k.path(store.TempPattern))
	if err != nil {
		return err
	}
	if _, err := readSealed(k.path(sealedFile)); err == nil {
		left = append(left, k.path(wipedFile))
	}
	for _, path := range left {
		if err := store.WipeFile(path); err != nil {
			return err
		}
	}
	return nil
}

// openUnattended opens the node key with what the machine has: its TPM, or a file with the passphrase.
func (k *Key) openUnattended(kept sealedKey) error {
	if kept.Protector == model.ByTPM {
		return k.openSealed(kept, nil)
	}
	if k.cfg.PassphraseFile == "" {
		return errors.New("somebody has to enter the passphrase of the node key")
	}

	passphrases, err := readPassphrases(k.cfg.PassphraseFile)
	if err != nil {
		return err
	}
	defer secrets.Clear(passphrases)

	for _, passphrase := range passphrases {
		if err = k.openSealed(kept, passphrase); err == nil {
			k.interactive = false
			return nil
		}
	}
	return fmt.Errorf("%s: %w", k.cfg.PassphraseFile, err)
}

func (k *Key) openSealed(kept sealedKey, passphrase []byte) error {
	ring, err := kept.open(k.cfg, passphrase)
	if err != nil {
		return err
	}
	if err := k.use(ring, kept.Protector); err != nil {
		return err
	}
	k.sealedReason = nil
	return nil
}

// use takes a keyring into use.
func (k *Key) use(ring keyring, by string) error {
	ciphers, err := ring.ciphers()
	if err != nil {
		return fmt.Errorf("node key %s %w: it is damaged. Restore it from a backup", k.path(keyFile), err)
	}

	clear(k.ring)
	k.ring = ring
	k.ciphers = ciphers
	k.by = by
	return nil
}

func (k *Key) path(name string) string { return filepath.Join(k.dir, name) }

// gcm returns the ciphers of the node key and of the retired keys, or ErrSealed.
func (k *Key) gcm() ([]cipher.AEAD, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ciphers == nil {
		return nil, ErrSealed
	}
	return k.ciphers, nil
}

// Seal encrypts a secret under the node key. The result opens only under the same name.
func (k *Key) Seal(name string, plain []byte) ([]byte, error) {
	ciphers, err := k.gcm()
	if err != nil {
		return nil, err
	}
	return ciphers[0].Seal(nil, nil, plain, []byte(name)), nil
}

// Open reverses Seal, also if the node key has been replaced since.
func (k *Key) Open(name string, sealed []byte) ([]byte, error) {
	ciphers, err := k.gcm()
	if err != nil {
		return nil, err
	}

	plain, opened := openWithAny(ciphers, name, sealed)
	if !opened {
		return nil, fmt.Errorf("%s cannot be decrypted with the node key in %s: the key or the data was replaced", name, k.dir)
	}
	return plain, nil
}

// Outdated reports whether a secret is encrypted with a retired key.
func (k *Key) Outdated(name string, sealed []byte) bool {
	ciphers, err := k.gcm()
	if err != nil {
		return false
	}

	plain, outdated := openWithAny(ciphers[1:], name, sealed)
	clear(plain)
	return outdated
}

// Reseal encrypts an outdated secret with the node key. It returns any other unchanged.
func (k *Key) Reseal(name string, sealed []byte) []byte {
	ciphers, err := k.gcm()
	if err != nil {
		return sealed
	}

	plain, outdated := openWithAny(ciphers[1:], name, sealed)
	if !outdated {
		return sealed
	}
	defer clear(plain)
	return ciphers[0].Seal(nil, nil, plain, []byte(name))
}

func openWithAny(ciphers []cipher.AEAD, name string, sealed []byte) (plain []byte, opened bool) {
	for _, aead := range ciphers {
		if plain, err := aead.Open(nil, nil, sealed, []byte(name)); err == nil {
			return plain, true
		}
	}
	return nil, false
}

// Unchanged reports whether the node key is protected, but is still the one that node.key had. Versions up to 1.2.0 have left it so.
func (k *Key) Unchanged() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.by != model.ByFile && len(k.ciphers) == 1
}

// Protector returns the protector that the node reports to the cluster.
func (k *Key) Protector() string { return k.Where().Protector }

// Where describes what protects the node key, and says why it is sealed, if it is.
func (k *Key) Where() Sealing {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := Sealing{Protector: k.by}
	switch {
	case k.by == model.ByTPM:
		s.Where = "a node key that the TPM of this machine protects"
		s.Risk = "Anyone who has only the disk or a copy of it cannot activate the slots. Anyone who has the whole machine, or is root on it, may be able to."
	case k.by == model.ByPassphrase && !k.interactive:
		s.Protector = model.ByCredential
		s.Where = "a node key that is protected by the passphrase in the file " + k.cfg.PassphraseFile
		s.Risk = "It is as safe as that file: anyone who has both, or is root on the machine, may be able to activate the slots."
	case k.by == model.ByPassphrase:
		s.Where = "a node key that is protected by a passphrase, which somebody enters after each start"
		s.Risk = "Anyone who steals the machine while it is off cannot activate the slots. " +
			"But after each start all slots of the node stay closed until somebody enters the passphrase."
	default:
		s.Where = "a key in the file " + k.path(keyFile)
		s.Risk = "Anyone who gets hold of this machine or its disk may be able to activate the slots, because the key is stored with the authentication codes. " +
			"A passphrase or a TPM can protect it better."
	}

	if err := CheckTPM(k.cfg.TPM); err != nil {
		s.NoTPM = err.Error()
	}
	if k.sealedReason != nil {
		s.Sealed = k.sealedReason.Error()
	}
	return s
}
