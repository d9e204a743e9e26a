// This file saves on disk those attributes of a key that its module cannot store, and that must reach other nodes unchanged: the
// subject of the public key object, and on a YubiHSM the key's rules (hsm.Rules). Listings show the saved values as if the token
// had them. attribute_files_check.go uses the same files for the check values of secret keys.

package worker

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/miekg/pkcs11"
)

// attributeFiles holds the saved attributes for all tokens of a module. Each key has a file, in a folder next to the module's lock
// file.
type attributeFiles struct {
	dir string // empty if the attributes are only kept in memory

	mu     sync.Mutex
	byFile map[string]savedAttributes // by file name
}

// savedAttributes is the content of one file, as JSON.
type savedAttributes struct {
	// Subject is the true CKA_SUBJECT of the public key, which nodes compare. It applies only while the token shows OnToken instead.
	Subject, OnToken []byte
	// Yubico's module shows constantRules for every key. If HasRules is set, Rules and PublicRules say which of them the private
	// and the public key were really given.
	HasRules           bool
	Rules, PublicRules hsm.Rules
	// Check is the check value with which a secret key was imported. The file is named after the one that the token computes.
	Check []byte `json:",omitempty"`
}

const constantRules = hsm.NotCopyable | hsm.NotModifiable

func openAttributeFiles(prefix string) *attributeFiles {
	k := &attributeFiles{byFile: map[string]savedAttributes{}}
	if prefix == "" {
		return k
	}
	k.dir = prefix + ".attributes"
	found, _ := os.ReadDir(k.dir) // a key whose file cannot be read is listed as the token shows it
	for _, f := range found {
		var p savedAttributes
		if text, err := os.ReadFile(filepath.Join(k.dir, f.Name())); err == nil && json.Unmarshal(text, &p) == nil {
			k.byFile[f.Name()] = p
		}
	}
	return k
}

func attributeFileName(token string, public []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(slices.Concat(public, []byte(token))))
}

// change lets f modify the saved attributes of a key, and writes them. It removes the file if nothing differs from the token.
func (k *attributeFiles) change(token string, public []byte, f func(*savedAttributes)) error {
	name := attributeFileName(token, public)
	k.mu.Lock()
	defer k.mu.Unlock()

	p, had := k.byFile[name]
	f(&p)
	if bytes.Equal(p.Subject, p.OnToken) && !p.HasRules && len(p.Check) == 0 {
		delete(k.byFile, name)
		if had && k.dir != "" {
			return os.RemoveAll(filepath.Join(k.dir, name))
		}
		return nil
	}

	if k.dir != "" {
		text, _ := json.Marshal(p) // it always marshals
		os.Mkdir(k.dir, 0o700)     // the write reports a failure
		if err := files.Write(filepath.Join(k.dir, name), text, 0o600); err != nil {
			return fmt.Errorf("keeping the attributes of a key: %w", err)
		}
	}

	k.byFile[name] = p
	return nil
}

// addTo puts the saved attributes into listed keys.
func (k *attributeFiles) addTo(token string, keys []hsm.Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := 0; i < len(keys) && len(k.byFile) > 0; i++ {
		key := &keys[i]
		public := &keys[i].PublicStored
		p := k.byFile[attributeFileName(token, key.Public)]
		if key.PublicObject && bytes.Equal(p.OnToken, public.Subject) {
			public.Subject = p.Subject
		}
		if p.HasRules {
			key.Rules, public.Rules = key.Rules&^constantRules|p.Rules, public.Rules&^constantRules|p.PublicRules
		}
	}
}

// saveAttributes lets f modify the saved attributes of a key pair on the token of a session. It does nothing for a module that
// stores all attributes itself.
func (w *worker) saveAttributes(s pkcs11.SessionHandle, k hsm.Key, f func(*savedAttributes)) error {
	if w.profile.Complete || len(k.Public) == 0 {
		return nil
	}
	return w.attributeFiles.change(w.lib.serialOf(w.lib.slotOf(s)), k.Public, f)
}

// saveSubject saves the subject that the public key object h should have, if the token shows another. The caller holds worker.lock.
func (w *worker) saveSubject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key) error {
	return w.saveAttributes(s, k, func(p *savedAttributes) {
		if o := w.read(s, h); o.class == pkcs11.CKO_PUBLIC_KEY && !o.incomplete {
			p.Subject = k.PublicStored.Subject
			p.OnToken = o.values[pkcs11.CKA_SUBJECT]
		}
	})
}

// saveIncomingAttributes saves the subject and the rules of a key that is about to be imported.
func (w *worker) saveIncomingAttributes(tr *transfer, k hsm.Incoming) error {
	return w.saveAttributes(tr.session, k.Key, func(p *savedAttributes) {
		*p = savedAttributes{
			Subject:     k.PublicStored.Subject,
			HasRules:    w.profile.Terse,
			Rules:       k.Rules & constantRules,
			PublicRules: k.PublicStored.Rules & constantRules,
		}
	})
}

// saveAttributesAndImport imports a key. It saves the attributes first, so that no listing shows the key without them.
func (w *worker) saveAttributesAndImport(tr *transfer, k hsm.Incoming, challenge []byte) (hsm.Arrived, error) {
	if err := w.saveIncomingAttributes(tr, k); err != nil {
		return hsm.Arrived{}, err
	}
	if err := w.saveCheckValue(tr, k, challenge); err != nil {
		return hsm.Arrived{}, err
	}

	arrived, made, err := w.importOne(tr, k, challenge)
	for _, o := range made {
		if len(k.PublicStored.Subject) > 0 {
			// After a failure, a needless file stays, which does no harm.
			w.withReadLock(func() error { return w.saveSubject(tr.session, o.handle, k.Key) })
		}
	}
	return arrived, err
}
