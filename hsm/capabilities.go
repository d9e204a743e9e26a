// This file answers single questions about a module or token that is in use. probe.go examines a module as a whole.

package hsm

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// missingFunctions caches which functions a module lacks.
type missingFunctions struct {
	mu    sync.Mutex // held during the query
	known atomic.Pointer[[]string]
}

// KnownToLack is like Lacks, but does not block. It returns false until the module has been queried.
func (m *Module) KnownToLack(function string) bool {
	known := m.lacks.known.Load()
	return known != nil && slices.Contains(*known, function)
}

// Lacks reports whether the module lacks a function, such as C_SetPIN.
func (m *Module) Lacks(ctx context.Context, function string) (bool, error) {
	m.lacks.mu.Lock()
	defer m.lacks.mu.Unlock()
	if m.lacks.known.Load() == nil {
		info, err := m.Info(ctx)
		if err != nil {
			return false, err
		}

		profile := ProfileOf(info)
		p := Probe{Missing: profile.Missing}
		if info.Manufacturer == p11Kit { // it has all functions, whatever its tokens lack
			p.Missing = []string{}
		}

		if !profile.Complete && p.Missing == nil {
			if p, err = m.Probe(ctx); err != nil {
				return false, err
			}
		}
		m.lacks.known.Store(&p.Missing)
	}

	return m.KnownToLack(function), nil
}

// Lacks reports whether the token's module lacks a function.
func (t *Token) Lacks(ctx context.Context, function string) (bool, error) {
	if slices.Contains(t.Profile().Missing, function) {
		return true, nil
	}
	return t.module.Lacks(ctx, function)
}

// Creates lists the kinds of key pairs that the token can create, according to its mechanisms. A policy of the HSM
// may still refuse one. Extractable is false for kinds that are known never to leave the token.
func (t *Token) Creates(ctx context.Context) ([]KeySpec, error) {
	r, err := once[CreatesReply](ctx, t.module, OpCreates, TokenArgs{t.Serial}, openDeadline)
	return r.Kinds, err
}

// KeyRing reports whether the token is a key ring in a cloud service, which several nodes can reach, and returns its name.
// The name comes from its keys, so it is empty while there are none.
func (t *Token) KeyRing(ctx context.Context) (name string, is bool, err error) {
	if t.Profile().Creation != InCloudKMS {
		return "", false, nil
	}
	o, err := t.Objects(ctx, 0, false)
	for _, k := range o.Keys {
		if ring, _, found := strings.Cut(string(k.ID), "/cryptoKeys/"); found {
			return Shown(ring), true, nil
		}
	}
	return "", true, err
}
