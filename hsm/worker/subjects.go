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

// subjects keeps the CKA_SUBJECT of public keys that a module does not store or change. No program needs it, but nodes compare it,
// so such a key would stay incomplete. Each is a file beside the module's lock file.
type subjects struct {
	dir string // empty if they end with the process

	mu   sync.Mutex
	kept map[string]keptSubject // by file name
}

// A keptSubject counts for as long as the token shows the same one as before.
type keptSubject struct{ Subject, OnToken []byte }

func openSubjects(prefix string) *subjects {
	s := &subjects{kept: map[string]keptSubject{}}
	if prefix == "" {
		return s
	}
	s.dir = prefix + ".subjects"
	found, _ := os.ReadDir(s.dir) // what cannot be read is listed as the token has it
	for _, f := range found {
		var k keptSubject
		if text, err := os.ReadFile(filepath.Join(s.dir, f.Name())); err == nil && json.Unmarshal(text, &k) == nil {
			s.kept[f.Name()] = k
		}
	}
	return s
}

func subjectFile(token string, public []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(slices.Concat(public, []byte(token))))
}

// set keeps a subject, or forgets it if the token has it.
func (s *subjects) set(token string, public []byte, k keptSubject) error {
	name := subjectFile(token, public)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, had := s.kept[name]; bytes.Equal(k.Subject, k.OnToken) {
		if delete(s.kept, name); had && s.dir != "" {
			return os.RemoveAll(filepath.Join(s.dir, name))
		}
		return nil
	}
	if s.dir != "" {
		text, _ := json.Marshal(k) // bytes always marshal
		os.Mkdir(s.dir, 0o700)     // the write reports a failure
		if err := files.Write(filepath.Join(s.dir, name), text, 0o600); err != nil {
			return fmt.Errorf("keeping the subject of a public key: %w", err)
		}
	}
	s.kept[name] = k
	return nil
}

// addTo gives listed keys their kept subjects.
func (s *subjects) addTo(token string, keys []hsm.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.kept) == 0 {
		return
	}
	for i, key := range keys {
		if k, has := s.kept[subjectFile(token, key.Public)]; has && key.PublicObject && bytes.Equal(k.OnToken, key.PublicStored.Subject) {
			keys[i].PublicStored.Subject = k.Subject
		}
	}
}

// keepSubject keeps the subject of a public key object unless the token has it. The caller holds the lock.
func (w *worker) keepSubject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key) error {
	if w.profile.Complete {
		return nil
	}
	session, err := w.ctx.GetSessionInfo(s)
	if o := w.read(s, h); err == nil && o.class == pkcs11.CKO_PUBLIC_KEY && !o.loose {
		return w.subjects.set(w.ctx.serialOf(session.SlotID), k.Public, keptSubject{k.PublicStored.Subject, o.values[pkcs11.CKA_SUBJECT]})
	}
	return err
}

// importWithSubject keeps the subject first, so that no listing shows the key without it.
func (w *worker) importWithSubject(tr *transfer, k hsm.Incoming, challenge []byte) (hsm.Arrived, error) {
	if !w.profile.Complete {
		if err := w.subjects.set(tr.serial, k.Public, keptSubject{Subject: k.PublicStored.Subject}); err != nil {
			return hsm.Arrived{}, err
		}
	}
	arrived, made, err := w.importOne(tr, k, challenge)
	for _, o := range made {
		if len(k.PublicStored.Subject) > 0 {
			w.reading(func() error { return w.keepSubject(tr.session, o.handle, k.Key) }) // a needless file does no harm
		}
	}
	return arrived, err
}
