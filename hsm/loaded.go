package hsm

import (
	"bytes"
	"context"
	"slices"
	"sync"
)

// A TPM has room for three loaded objects, also through the kernel's resource manager, and needs some of it for the parent of all
// keys. Its module loads each key that is used, and unloads it only when it ends. So it is restarted before another key is used.

// loadedKey tracks the key that the child of a module with Quirks.KeepsLoaded has loaded.
type loadedKey struct {
	mu  sync.Mutex // held during a call that loads a key: a TPM does one thing at a time anyway
	in  *process
	key []byte // its public key; nil for one that was created
}

func (m *Module) child() *process {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.up
}

// unload restarts the module if it has loaded a key. The caller holds m.loaded.mu.
func (m *Module) unload(ctx context.Context) error {
	if in := m.loaded.in; in == nil || in != m.child() {
		return nil
	}
	return m.Restart(ctx)
}

// makeRoom records that a key is about to be loaded or, without a public key, created. The caller holds m.loaded.mu.
func (m *Module) makeRoom(ctx context.Context, public []byte) error {
	if public == nil || !bytes.Equal(m.loaded.key, public) {
		if err := m.unload(ctx); err != nil {
			return err
		}
	}
	m.loaded.in = m.child()
	m.loaded.key = public
	return nil
}

// withLoaded runs f with a key, after unloading another one if necessary.
func (t *Token) withLoaded(ctx context.Context, key Key, f func(Ref) ([]byte, error)) ([]byte, error) {
	if !t.Profile().KeepsLoaded {
		return f(key.Ref)
	}
	t.module.loaded.mu.Lock()
	defer t.module.loaded.mu.Unlock()
	if err := t.module.makeRoom(ctx, key.Public); err != nil {
		return nil, err
	}
	ref, err := t.FindAgain(ctx, key)
	if err != nil {
		return nil, err
	}
	return f(ref)
}

// FindAgain returns the reference that a private key has after a restart of its module.
func (t *Token) FindAgain(ctx context.Context, key Key) (Ref, error) {
	o, err := t.Objects(ctx, 0, false)
	if err != nil {
		return Ref{}, err
	}
	at := slices.IndexFunc(o.Keys, func(k Key) bool { return bytes.Equal(k.Public, key.Public) && bytes.Equal(k.ID, key.ID) })
	if at < 0 {
		return Ref{}, &Error{Code: NoKey, Object: "key " + key.Name()}
	}
	return o.Keys[at].Ref, nil
}
