package signing

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keyforms"
)

// shelves caches the keys on this node's tokens: listing 5,000 keys is too slow for each signature, and blocks during key creation.
type shelves struct {
	mu    sync.Mutex
	slots map[string]*shelf
}

type shelf struct {
	stock   atomic.Pointer[stock] // nil: the token has to be listed
	listing sync.Mutex            // held while it is
}

// A stock is one listing of a token. If it is outdated, or the slot has another token now, a request fails and lists again.
type stock struct {
	keys func() map[string][]*key // by fingerprint: a token can have several objects of one key
}

func (s *Signing) shelf(slot string) *shelf {
	s.shelves.mu.Lock()
	defer s.shelves.mu.Unlock()
	f := s.shelves.slots[slot]
	if f == nil {
		if s.shelves.slots == nil || len(s.shelves.slots) >= mostSlots {
			s.shelves.slots = map[string]*shelf{}
		}
		f = new(shelf)
		s.shelves.slots[slot] = f
	}
	return f
}

// Saw updates the cached keys of a slot. Call it whenever the token has changed.
func (s *Signing) Saw(slot string, o hsm.Objects) { s.shelf(slot).stock.Store(newStock(o.Keys)) }

// newStock defers the indexing to the first request, because most slots get none.
func newStock(listed []hsm.Key) *stock {
	return &stock{sync.OnceValue(func() map[string][]*key {
		keys := make(map[string][]*key, len(listed))
		var own []string
		for i, k := range listed {
			switch {
			case k.Class != hsm.PrivateKey:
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

// stocked returns the cached listing. It lists the token again if there is none, or if the caller passes it as known to be outdated.
func (f *shelf) stocked(ctx context.Context, token *hsm.Token, known *stock) (*stock, error) {
	if has := f.stock.Load(); has != nil && has != known {
		return has, nil
	}
	f.listing.Lock()
	defer f.listing.Unlock()
	if has := f.stock.Load(); has != nil && has != known {
		return has, nil
	}
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, err
	}
	has := newStock(o.Keys)
	f.stock.Store(has)
	return has, nil
}
