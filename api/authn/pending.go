package authn

import (
	"net/http"
	"sync"
	"time"

	"github.com/keyferry/keyferry/node/access/people"
)

// Pending holds the logins and changes that browsers have begun and not completed. The key of a browser is
// the ID of its session or, if it has none, comes from Begin.
type Pending struct {
	Logins     *PendingTable[*people.Login]     // wait for a one-time password
	Ceremonies *PendingTable[*people.Ceremony]  // wait for an authenticator
	Enrolments *PendingTable[*people.Enrolment] // wait for a first one-time password

	Company *PendingTable[*people.CompanyLogin] // wait for the identity provider

	sessionCookie func() string
}

// NewPending returns empty tables. Their cookie is named after the session cookie.
func NewPending(sessionCookie func() string) *Pending {
	return &Pending{
		Logins:        newPendingTable[*people.Login](maxSessions),
		Ceremonies:    newPendingTable[*people.Ceremony](maxCeremonies),
		Enrolments:    newPendingTable[*people.Enrolment](maxSessions),
		Company:       newPendingTable[*people.CompanyLogin](maxSessions),
		sessionCookie: sessionCookie,
	}
}

func (p *Pending) cookie() string { return p.sessionCookie() + "-login" }

// Begin gives a browser a new cookie and returns its key.
func (p *Pending) Begin(w http.ResponseWriter) string {
	value := newCookieValue()
	http.SetCookie(w, &http.Cookie{Name: p.cookie(), Value: value, Path: "/", MaxAge: int(pendingTimeout.Seconds()),
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	return hashCookie(value)
}

// Key returns the key that Begin gave to the browser, or "" if there is none.
func (p *Pending) Key(r *http.Request) string {
	cookie, err := r.Cookie(p.cookie())
	if err != nil || cookie.Value == "" {
		return ""
	}
	return hashCookie(cookie.Value)
}

// A PendingTable keeps one value for each browser for a few minutes. When it is full, the oldest value is dropped: an attacker who
// fills it can only make others start again.
type PendingTable[T any] struct {
	capacity int

	mu      sync.Mutex
	entries map[string]pendingEntry[T]
}

type pendingEntry[T any] struct {
	value T
	added time.Time
}

func newPendingTable[T any](capacity int) *PendingTable[T] {
	return &PendingTable[T]{capacity: capacity, entries: map[string]pendingEntry[T]{}}
}

// Put stores v under key, in place of any earlier value.
func (p *PendingTable[T]) Put(key string, v T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	oldest := ""
	if _, replaces := p.entries[key]; !replaces && len(p.entries) >= p.capacity {
		for k, e := range p.entries {
			if now.Sub(e.added) >= pendingTimeout {
				delete(p.entries, k)
			} else if oldest == "" || e.added.Before(p.entries[oldest].added) {
				oldest = k
			}
		}
		if len(p.entries) >= p.capacity {
			delete(p.entries, oldest)
		}
	}

	p.entries[key] = pendingEntry[T]{v, now}
}

// Get returns the value under key. The empty key has none.
func (p *PendingTable[T]) Get(key string) (v T, ok bool) { return p.get(key, false) }

// Take is like Get but removes the value, which is valid for one try.
func (p *PendingTable[T]) Take(key string) (v T, ok bool) { return p.get(key, true) }

func (p *PendingTable[T]) get(key string, remove bool) (v T, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e, ok := p.entries[key]
	expired := time.Since(e.added) >= pendingTimeout
	if remove || expired {
		delete(p.entries, key)
	}
	if !ok || key == "" || expired {
		return v, false
	}
	return e.value, true
}
