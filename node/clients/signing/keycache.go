package signing

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// keyCaches caches the keys on this node's tokens: listing 5,000 keys is too slow for each signature, and blocks during key creation.
type keyCaches struct {
	mu    sync.Mutex
	slots map[string]*keyCache
}

// A keyCache holds what this node has read from the token of one slot.
type keyCache struct {
	current atomic.Pointer[tokenListing] // nil: the token has to be listed
	listing sync.Mutex                   // locked while the token is being listed

	early   sync.Map              // func() []*key by fingerprint; see useEarly
	failure atomic.Pointer[error] // see awaitListing

	mechanisms atomic.Pointer[knownMechanisms]
	trial      trial
}

// A tokenListing is one listing of a token. If it is outdated, or the slot has another token now, a request fails and lists again.
type tokenListing struct {
	keys func() map[string][]*key // by fingerprint: a token can have several objects of one key
}

func (s *Signing) cacheFor(slot string) *keyCache {
	s.caches.mu.Lock()
	defer s.caches.mu.Unlock()
	f := s.caches.slots[slot]
	if f == nil {
		if s.caches.slots == nil || len(s.caches.slots) >= maxCachedSlots {
			s.caches.slots = map[string]*keyCache{}
		}
		f = new(keyCache)
		s.caches.slots[slot] = f
	}
	return f
}

// Saw updates the cached keys of a slot. Call it whenever the token has changed.
func (s *Signing) Saw(slot string, o hsm.Objects) {
	f := s.cacheFor(slot)
	f.current.Store(newListing(o.Keys))
	f.early.Clear()
}

// newListing defers the indexing to the first request, because most slots get none.
func newListing(listed []hsm.Key) *tokenListing {
	return &tokenListing{sync.OnceValue(func() map[string][]*key {
		keys := make(map[string][]*key, len(listed))
		var own []string
		for i, k := range listed {
			switch {
			case identity.IsOwn(k.ID):
				own = append(own, keyforms.Fingerprint(k))
			default:
				fingerprint := keyforms.Fingerprint(k)
				keys[fingerprint] = append(keys[fingerprint], newKey(&listed[i]))
			}
		}

		for _, fingerprint := range own { // also copies of them under other names
			delete(keys, fingerprint)
		}
		return keys
	})}
}

// get returns the cached listing. It lists the token again if there is none, or if the caller passes it as known to be outdated.
func (f *keyCache) get(ctx context.Context, token *hsm.Token, known *tokenListing) (*tokenListing, error) {
	if has := f.current.Load(); has != nil && has != known {
		return has, nil
	}

	f.listing.Lock()
	defer f.listing.Unlock()
	if has := f.current.Load(); has != nil && has != known {
		return has, nil
	}

	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, err
	}

	has := newListing(o.Keys)
	f.current.Store(has)
	return has, nil
}
