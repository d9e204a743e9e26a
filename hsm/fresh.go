package hsm

import (
	"context"
	"sync"
	"time"
)

// fresh caches the Info that a newly started process sees.
type fresh struct {
	mu   sync.Mutex
	at   time.Time
	info Info
	err  error
}

// Fresh is like Info, but includes tokens that other programs have created since the module's child started. It uses a
// separate child, so it disturbs no other call. The result is cached for a second.
func (m *Module) Fresh(ctx context.Context) (Info, error) {
	if m.Profile().OnCard() { // its child sees cards come and go, and another one would reset them
		return m.Info(ctx)
	}
	f := &m.fresh
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.at) > Recent {
		f.info, f.err = m.lookApart(ctx)
		f.at = time.Now()
		signal(m.cache.wake) // new keys may be hidden like new tokens
	}
	return f.info, f.err
}

func (m *Module) lookApart(ctx context.Context) (Info, error) {
	l, end, err := m.apart(ctx)
	if err != nil {
		return Info{}, err
	}
	defer end()
	info, err := call[Info](ctx, l, OpInfo, Empty{}, openDeadline)
	m.address(info.Tokens)
	return info, err
}
