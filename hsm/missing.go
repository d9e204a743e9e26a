package hsm

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// missing caches which functions a module lacks.
type missing struct {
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
	return t.module.Lacks(ctx, function)
}
