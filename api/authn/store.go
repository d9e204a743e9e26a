package authn

import (
	"crypto/rand"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/sessions"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Store keeps the sessions of browsers in memory, each with data of type T. The browser holds a random
// secret and nothing else; the store holds the secret's SHA-256, so that its memory opens no session.
// Sessions end when they are idle or old, and when the process ends.
type Store[T any] struct {
	name func() string        // ends the name of the cookie
	idle func() time.Duration // may take other locks, so it is not called under mu

	mu   sync.Mutex
	live map[string]*storedSession // by hashCookie
}

type storedSession struct {
	began, seen time.Time
	values      map[any]any // as in sessions.Session: the data under dataKey, and flashes
}

type dataKey struct{}

func (s *storedSession) expired(now time.Time, idle time.Duration) bool {
	return now.Sub(s.seen) >= idle || now.Sub(s.began) >= SessionLifetime
}

// NewStore returns an empty store. Its cookie is named after name, because several nodes can share a host
// and cookies do not tell ports apart. idle returns the current idle timeout; nil means DefaultSessionIdle.
func NewStore[T any](name string, idle func() time.Duration) *Store[T] {
	if idle == nil {
		idle = func() time.Duration { return DefaultSessionIdle }
	}
	return &Store[T]{name: func() string { return name }, idle: idle, live: map[string]*storedSession{}}
}

// CookieName returns the name of the session cookie.
func (s *Store[T]) CookieName() string { return "__Host-keyferry-" + s.name() }

// IdleTimeout returns the time without a request after which a session ends.
func (s *Store[T]) IdleTimeout() time.Duration { return s.idle() }

// Open returns the session that the cookie of r opens, or an empty one that is not stored until it is saved.
func (s *Store[T]) Open(r *http.Request) (*Session[T], error) {
	raw, err := backend[T]{s}.Get(r, s.CookieName())
	if err != nil {
		return nil, err
	}
	data, _ := raw.Values[dataKey{}].(T)
	return &Session[T]{Data: data, store: s, raw: raw}, nil
}

// A Session is the session of one request. Changes are kept by Save.
type Session[T any] struct {
	Data T

	store *Store[T]
	raw   *sessions.Session
}

// ID identifies a stored session, and is empty for any other. It opens nothing.
func (s *Session[T]) ID() string { return s.raw.ID }

// Active reports whether the session is still in its store, for requests that last.
func (s *Session[T]) Active() bool {
	now := time.Now()
	idle := s.store.idle()
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	stored, ok := s.store.live[s.raw.ID]
	return ok && !stored.expired(now, idle)
}

// Save stores the session, and sets the cookie of a new one. A session that has ended meanwhile stays ended.
func (s *Session[T]) Save(w http.ResponseWriter, r *http.Request) error {
	s.raw.Values[dataKey{}] = s.Data
	return s.raw.Save(r, w)
}

// Replace ends the session and starts one with data under a new cookie.
func (s *Session[T]) Replace(w http.ResponseWriter, r *http.Request, data T) error {
	s.store.delete(s.raw.ID)
	s.raw.ID = ""
	s.raw.Options.MaxAge = 0
	s.raw.Values = map[any]any{}
	s.Data = data
	return s.Save(w, r)
}

// End removes the session from the store and from the browser.
func (s *Session[T]) End(w http.ResponseWriter, r *http.Request) error {
	var zero T
	s.raw.Options.MaxAge = -1
	s.raw.Values = map[any]any{}
	s.Data = zero
	return s.Save(w, r)
}

// AddFlash keeps a line of the given kind for a later page.
func (s *Session[T]) AddFlash(kind, text string) { s.raw.AddFlash(text, kind) }

// Flashes removes the lines of the given kind from the session and returns them.
func (s *Session[T]) Flashes(kind string) []string {
	var lines []string
	for _, f := range s.raw.Flashes(kind) {
		lines = append(lines, f.(string))
	}
	return lines
}

// backgroundHeader marks a request by a page that keeps itself up to date.
const backgroundHeader = "Keyferry-Live"

// IsBackground reports whether a page sent the request automatically. That does not extend the session, so unattended screens log out.
func IsBackground(r *http.Request) bool {
	return r.Header.Get(backgroundHeader) != "" || strings.Contains(r.Header.Get("Accept"), "text/event-stream")
}

// backend implements sessions.Store for a Store.
type backend[T any] struct{ *Store[T] }

func (b backend[T]) Get(r *http.Request, name string) (*sessions.Session, error) {
	return sessions.GetRegistry(r).Get(b, name)
}

func (b backend[T]) New(r *http.Request, name string) (*sessions.Session, error) {
	session := sessions.NewSession(b, name)
	session.IsNew = true
	session.Options = &sessions.Options{Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode}
	cookie, err := r.Cookie(name)
	if err != nil {
		return session, nil
	}

	id := hashCookie(cookie.Value)
	now := time.Now()
	idle := b.idle()
	b.mu.Lock()
	defer b.mu.Unlock()

	stored, ok := b.live[id]
	switch {
	case !ok:
	case stored.expired(now, idle):
		delete(b.live, id)
	default:
		if !IsBackground(r) {
			stored.seen = now
		}
		session.ID = id
		session.IsNew = false
		session.Values = maps.Clone(stored.values)
	}

	return session, nil
}

// Save gives a session without an ID a cookie, and ends one with a negative MaxAge.
func (b backend[T]) Save(_ *http.Request, w http.ResponseWriter, session *sessions.Session) error {
	idle := b.idle()
	b.mu.Lock()
	defer b.mu.Unlock()

	now := time.Now()
	if session.Options.MaxAge < 0 {
		delete(b.live, session.ID)
		http.SetCookie(w, sessions.NewCookie(session.Name(), "", session.Options))
		return nil
	}

	if stored, ok := b.live[session.ID]; ok {
		stored.values = maps.Clone(session.Values)
		stored.seen = now
		return nil
	}

	if session.ID != "" {
		return nil // it ended meanwhile
	}

	b.makeRoom(now, idle)
	value := newCookieValue()
	session.ID = hashCookie(value)
	session.IsNew = false
	b.live[session.ID] = &storedSession{began: now, seen: now, values: maps.Clone(session.Values)}
	http.SetCookie(w, sessions.NewCookie(session.Name(), value, session.Options))
	return nil
}

func (s *Store[T]) delete(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.live, id)
}

// makeRoom removes expired sessions from a full store and, if that is not enough, the one idle for longest.
func (s *Store[T]) makeRoom(now time.Time, idle time.Duration) {
	if len(s.live) < maxSessions {
		return
	}
	maps.DeleteFunc(s.live, func(_ string, stored *storedSession) bool { return stored.expired(now, idle) })
	oldest := ""
	for id, stored := range s.live {
		if oldest == "" || stored.seen.Before(s.live[oldest].seen) {
			oldest = id
		}
	}
	if len(s.live) >= maxSessions {
		delete(s.live, oldest)
	}
}

// newCookieValue returns 256 random bits as text.
func newCookieValue() string { return rand.Text() + rand.Text() }

func hashCookie(value string) string { return acts.DigestHex([]byte(value)) }
