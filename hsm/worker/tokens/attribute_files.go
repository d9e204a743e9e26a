// This file saves on disk those attributes of a key that its module cannot store, and that must reach other nodes unchanged: the
// subject of the public key object, and on a YubiHSM the key's rules (hsm.Rules). Listings show the saved values as if the token
// had them. transfer/import_check_value.go uses the same files for the check values of secret keys.

package tokens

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
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/miekg/pkcs11"
)

// AttributeFiles holds the saved attributes for all tokens of a module. Each key has a file, in a folder next to the module's lock
// file.
type AttributeFiles struct {
	dir string // empty if the attributes are only kept in memory

	mu     sync.Mutex
	byFile map[string]SavedAttributes // by file name
}

// SavedAttributes is the content of one file, as JSON.
type SavedAttributes struct {
	// Subject is the true CKA_SUBJECT of the public key, which nodes compare. It applies only while the token shows OnToken instead.
	Subject, OnToken []byte
	// Yubico's module shows ConstantRules for every key. If HasRules is set, Rules and PublicRules say which of them the private
	// and the public key were really given.
	HasRules           bool
	Rules, PublicRules hsm.Rules
	// Check is the check value with which a secret key was imported. The file is named after the one that the token computes.
	Check []byte `json:",omitempty"`
}

const ConstantRules = hsm.NotCopyable | hsm.NotModifiable

func openAttributeFiles(prefix string) *AttributeFiles {
	k := &AttributeFiles{byFile: map[string]SavedAttributes{}}
	if prefix == "" {
		return k
	}
	k.dir = prefix + ".attributes"
	found, _ := os.ReadDir(k.dir) // a key whose file cannot be read is listed as the token shows it
	for _, f := range found {
		var p SavedAttributes
		if text, err := os.ReadFile(filepath.Join(k.dir, f.Name())); err == nil && json.Unmarshal(text, &p) == nil {
			k.byFile[f.Name()] = p
		}
	}
	return k
}

func attributeFileName(token string, public []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(slices.Concat(public, []byte(token))))
}

// Change lets f modify the saved attributes of a key, and writes them. It removes the file if nothing differs from the token.
func (k *AttributeFiles) Change(token string, public []byte, f func(*SavedAttributes)) error {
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
func (k *AttributeFiles) addTo(token string, keys []hsm.Key) {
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
			key.Rules, public.Rules = key.Rules&^ConstantRules|p.Rules, public.Rules&^ConstantRules|p.PublicRules
		}
	}
}

// SaveAttributes lets f modify the saved attributes of a key pair on the token of a session. It does nothing for a module that
// stores all attributes itself.
func (w *Worker) SaveAttributes(s pkcs11.SessionHandle, k hsm.Key, f func(*SavedAttributes)) error {
	if w.Profile.Complete || len(k.Public) == 0 {
		return nil
	}
	return w.AttributeFiles.Change(w.Lib.SerialOf(w.Lib.SlotOf(s)), k.Public, f)
}

// SaveSubject saves the subject that the public key object h should have, if the token shows another. The caller holds Worker.Lock.
func (w *Worker) SaveSubject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key) error {
	return w.SaveAttributes(s, k, func(p *SavedAttributes) {
		if o := w.Read(s, h); o.Class == pkcs11.CKO_PUBLIC_KEY && !o.Incomplete {
			p.Subject = k.PublicStored.Subject
			p.OnToken = o.Values[pkcs11.CKA_SUBJECT]
		}
	})
}

// CheckValue returns the check value by which a token's secret key is known; nil where the module or the key allows none.
func (w *Worker) CheckValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) []byte {
	computed := w.ComputeCheckValue(s, h, o)
	if computed == nil {
		return nil
	}
	return w.AttributeFiles.CheckValueFor(w.Lib.SerialOf(w.Lib.SlotOf(s)), computed)
}

// CheckValueFor returns the check value that was saved in place of a computed one, or the computed one if there is none.
func (k *AttributeFiles) CheckValueFor(token string, computed []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if saved := k.byFile[attributeFileName(token, computed)].Check; len(saved) > 0 {
		return saved
	}
	return computed
}
