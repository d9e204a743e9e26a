package signing

import (
	"crypto/x509"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"golang.org/x/time/rate"
)

// A clientRegistry finds clients by their credentials, and holds this node's state of each. Every request uses it.
type clientRegistry struct {
	mu    sync.Mutex // for building the index
	index atomic.Pointer[index]

	answered sync.Map // by slot: when its HSM last answered a probe
}

// An index is valid for one map of clients. States share unchanged maps, so the map is the same until a client changes.
type index struct {
	from   map[string]model.Client
	at     uint64 // log index of the state from which it was built
	byName map[string]*clientEntry
	https  map[string]*clientEntry // by the hash of the token or certificate
	pkcs11 map[string]*clientEntry // by the hash of each certificate
}

// A clientEntry joins the replicated record of a client with this node's own state of it.
type clientEntry struct {
	model.Client
	*clientState
	pin string // the hash of the proof that goes with the certificate by which the entry was found
}

// A clientState holds this node's limiters and contacts for a client. It is reset when the client gets another machine.
type clientState struct {
	uses    *rate.Limiter // limits the requests that use or change keys
	queries *rate.Limiter // limits all other requests, which agents send without being asked
	pins    *pinGuard
	contact contact
	copies  pendingCopies

	certificate atomic.Pointer[x509.Certificate] // of an HTTPS client, once it was parsed
}

// minQueryLimit is the lowest limit for queries, per minute. Each search of a program is one.
const minQueryLimit = 60_000

func (i *index) fits(s *state.State) bool {
	return i != nil && cow.Same(i.from, s.Clients)
}

// of returns the index of a state, or of a later one.
func (r *clientRegistry) of(s *state.State, now time.Time) *index {
	if i := r.index.Load(); i.fits(s) {
		return i
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.index.Load()
	if old.fits(s) {
		return old
	}

	next := &index{from: s.Clients, at: s.Index, byName: map[string]*clientEntry{}, https: map[string]*clientEntry{}, pkcs11: map[string]*clientEntry{}}
	for name, c := range s.Clients {
		k := &clientEntry{c, old.stateFor(c, now), c.Machine.PIN}
		next.byName[name] = k
		if !c.PKCS11 {
			next.https[c.Token+c.Certificate] = k // a client has only one of the two
		}
		for _, hash := range []string{c.Machine.Certificate.Hash, c.Machine.Previous.Hash} {
			if hash != "" {
				next.pkcs11[hash] = k
			}
		}
		for _, own := range c.Agents {
			if own.Certificate != "" {
				next.pkcs11[own.Certificate] = &clientEntry{c, k.clientState, own.PIN}
			}
		}
	}

	if old == nil || old.at <= next.at { // a request may have read its state before another one
		r.index.Store(next)
	}
	return next
}

// stateFor returns the existing state of a client with its limits updated, or a new one.
func (i *index) stateFor(c model.Client, now time.Time) *clientState {
	queries := max(c.PerMinute, minQueryLimit)
	if i != nil {
		if k := i.byName[c.Name]; k != nil && k.Since().Equal(c.Since()) {
			setLimit(k.uses, c.PerMinute, now)
			setLimit(k.queries, queries, now)
			return k.clientState
		}
	}
	return &clientState{uses: rate.NewLimiter(perMinute(c.PerMinute), c.PerMinute), queries: rate.NewLimiter(perMinute(queries), queries),
		pins: newPINGuard()}
}

func perMinute(n int) rate.Limit { return rate.Limit(float64(n) / 60) }

func setLimit(l *rate.Limiter, n int, now time.Time) {
	if l.Burst() != n {
		l.SetLimitAt(now, perMinute(n))
		l.SetBurstAt(now, n)
	}
}

// take counts a request against l, or returns an error with the time to wait.
func (k *clientEntry) take(l *rate.Limiter, now time.Time) error {
	r := l.ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait == 0 {
		return nil
	}
	r.CancelAt(now)
	e := fail(429, "throttled", "the client %s may send %d requests per minute: wait a moment", k.Name, l.Burst())
	e.Retry = wait
	return e
}
