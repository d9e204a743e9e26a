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
	"github.com/keyferry/keyferry/internal/sys/files"
	"github.com/miekg/pkcs11"
)

// A keeper keeps the attributes of key pairs that a module cannot store, and that must reach other nodes unchanged. Each pair has a
// file beside the module's lock file.
type keeper struct {
	dir string // empty if they end with the process

	mu    sync.Mutex
	pairs map[string]keptPair // by file name
}

type keptPair struct {
	// Subject of the public key, which nodes compare. It counts while the token shows OnToken.
	Subject, OnToken []byte
	// Yubico's module shows constantRules for each key. If HasRules is set, these are the ones that the key was given.
	HasRules           bool
	Rules, PublicRules hsm.Rules
	// Check is that of a secret key. Its file is named after the check value that the token computes instead.
	Check []byte `json:",omitempty"`
}

const constantRules = hsm.NotCopyable | hsm.NotModifiable

func openKeeper(prefix string) *keeper {
	k := &keeper{pairs: map[string]keptPair{}}
	if prefix == "" {
		return k
	}
	k.dir = prefix + ".attributes"
	found, _ := os.ReadDir(k.dir) // what cannot be read is listed as the token has it
	for _, f := range found {
		var p keptPair
		if text, err := os.ReadFile(filepath.Join(k.dir, f.Name())); err == nil && json.Unmarshal(text, &p) == nil {
			k.pairs[f.Name()] = p
		}
	}
	return k
}

func pairFile(token string, public []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(slices.Concat(public, []byte(token))))
}

// change changes what is kept of a pair, and forgets it if the token has it all.
func (k *keeper) change(token string, public []byte, f func(*keptPair)) error {
	name := pairFile(token, public)
	k.mu.Lock()
	defer k.mu.Unlock()
	p, had := k.pairs[name]
	f(&p)
	if bytes.Equal(p.Subject, p.OnToken) && !p.HasRules && len(p.Check) == 0 {
		if delete(k.pairs, name); had && k.dir != "" {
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
	k.pairs[name] = p
	return nil
}

// addTo gives listed keys their kept attributes.
func (k *keeper) addTo(token string, keys []hsm.Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := 0; i < len(keys) && len(k.pairs) > 0; i++ {
		key, public := &keys[i], &keys[i].PublicStored
		p := k.pairs[pairFile(token, key.Public)]
		if key.PublicObject && bytes.Equal(p.OnToken, public.Subject) {
			public.Subject = p.Subject
		}
		if p.HasRules {
			key.Rules, public.Rules = key.Rules&^constantRules|p.Rules, public.Rules&^constantRules|p.PublicRules
		}
	}
}

// keep is keeper.change for the token of a session.
func (w *worker) keep(s pkcs11.SessionHandle, k hsm.Key, f func(*keptPair)) error {
	if w.profile.Complete || len(k.Public) == 0 {
		return nil
	}
	return w.kept.change(w.ctx.serialOf(w.ctx.slotOf(s)), k.Public, f)
}

// keepSubject keeps the subject of a public key object unless the token has it. The caller holds the lock.
func (w *worker) keepSubject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key) error {
	return w.keep(s, k, func(p *keptPair) {
		if o := w.read(s, h); o.class == pkcs11.CKO_PUBLIC_KEY && !o.loose {
			p.Subject, p.OnToken = k.PublicStored.Subject, o.values[pkcs11.CKA_SUBJECT]
		}
	})
}

func (w *worker) keepAttributes(tr *transfer, k hsm.Incoming) error {
	return w.keep(tr.session, k.Key, func(p *keptPair) {
		*p = keptPair{Subject: k.PublicStored.Subject, HasRules: w.profile.Terse, Rules: k.Rules & constantRules, PublicRules: k.PublicStored.Rules & constantRules}
	})
}

// keepAndImport keeps the attributes first, so that no listing shows the key without them.
func (w *worker) keepAndImport(tr *transfer, k hsm.Incoming, challenge []byte) (hsm.Arrived, error) {
	if err := w.keepAttributes(tr, k); err != nil {
		return hsm.Arrived{}, err
	}
	if err := w.keepCheck(tr, k, challenge); err != nil {
		return hsm.Arrived{}, err
	}
	arrived, made, err := w.importOne(tr, k, challenge)
	for _, o := range made {
		if len(k.PublicStored.Subject) > 0 {
			w.reading(func() error { return w.keepSubject(tr.session, o.handle, k.Key) }) // a needless file does no harm
		}
	}
	return arrived, err
}
