package nodekey

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

// CheckFile refuses a passphrase that differs from the configured passphrase file, since the node would not start automatically.
func (k *Key) CheckFile(passphrase []byte) error {
	if k.cfg.PassphraseFile == "" {
		return nil
	}
	filed, err := readPassphrases(k.cfg.PassphraseFile)
	if err != nil {
		return acts.Refusing(err)
	}
	defer secrets.Clear(filed)

	if !slices.ContainsFunc(filed, func(p []byte) bool { return secrets.Same(p, passphrase) }) {
		return acts.Refuse("the passphrase differs from the one in %s, which the configuration names: "+
			"at the next start, the node would wait for a person", k.cfg.PassphraseFile)
	}
	return nil
}

// Protect creates a new node key, and retires the current one. It writes the keyring under the protector by, verifies that it opens, and
// only then removes the old form. At every moment exactly one form is in effect, and it opens all that was ever sealed.
func (k *Key) Protect(by string, passphrase []byte, fault func(string)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ring == nil {
		return acts.Refusing(ErrSealed)
	}

	ring := k.ring.renewed()
	if by == model.ByFile {
		if err := store.WriteFile(k.path(keyFile), ring); err != nil { // in effect from here on
			return err
		}
		fault("protect: written")
		if err := k.use(ring, by); err != nil {
			return err
		}
		k.interactive = false
		return removeFile(k.path(sealedFile), k.dir)
	}

	kept, err := sealRing(k.cfg, by, ring, passphrase)
	if err != nil {
		return acts.Refusing(err)
	}

	b, err := json.Marshal(kept)
	if err != nil {
		return err
	}

	next := k.path(sealedFile + ".next")
	if err := store.WriteFile(next, b); err != nil {
		return err
	}

	fault("protect: written")
	if err := k.verifySealed(next, ring, passphrase); err != nil {
		os.Remove(next)
		return fmt.Errorf("nothing was changed, because the node key could not be opened again: %w", err)
	}

	fault("protect: proved")
	if err := os.Rename(next, k.path(sealedFile)); err != nil {
		return err
	}

	fault("protect: renamed")
	if err := store.SyncDir(k.dir); err != nil {
		return err
	}
	if err := os.Rename(k.path(keyFile), k.path(wipedFile)); err != nil && !errors.Is(err, fs.ErrNotExist) { // the plain key is in effect until here
		return err
	}
	if err := store.SyncDir(k.dir); err != nil {
		return err
	}

	if err := k.use(ring, by); err != nil { // not before, because nothing may be sealed with a key that a crash could lose
		return err
	}
	k.interactive = by == model.ByPassphrase && k.cfg.PassphraseFile == ""
	fault("protect: switched")
	return store.WipeFile(k.path(wipedFile))
}

// verifySealed reads a sealed key back from disk and checks that it opens.
func (k *Key) verifySealed(path string, want keyring, passphrase []byte) error {
	kept, err := readSealed(path)
	if err != nil {
		return err
	}
	ring, err := kept.open(k.cfg, passphrase)
	if err != nil {
		return err
	}
	defer clear(ring)
	if !bytes.Equal(ring, want) {
		return errors.New("it is another key")
	}
	return nil
}

func removeFile(path, dir string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return store.SyncDir(dir)
}

// MinPassphrase is the shortest passphrase of a node key, in characters.
const MinPassphrase = minPassphrase

// Unseal opens the node key in node.key.sealed, with the passphrase or with the TPM.
func (k *Key) Unseal(passphrase []byte) error {
	kept, err := readSealed(k.path(sealedFile))
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.openSealed(kept, passphrase); err != nil {
		return err
	}
	k.interactive = kept.Protector == model.ByPassphrase
	return nil
}
