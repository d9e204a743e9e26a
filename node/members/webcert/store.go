// Package webcert reads the console's certificate from files, reloads it, and decides which connections get it. See DESIGN.md.
package webcert

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const watchInterval = 3 * time.Second

// A Store has the last good pair from the files.
type Store struct {
	node string
	host string // of the console's URL
	log  *slog.Logger
	now  func() time.Time

	changing sync.Mutex // held from reading state to replacing it
	state    atomic.Pointer[state]
}

// A state is never changed, so that handshakes need no lock.
type state struct {
	files   Files
	pair    *pair  // nil until the files have been good
	refused *Error // why the files are not used as they are now
}

// NewStore returns a store without files, for the console of a node at a URL.
func NewStore(node, consoleURL string, log *slog.Logger) *Store {
	s := &Store{node: node, log: log, now: time.Now}
	if u, err := url.Parse(consoleURL); err == nil {
		s.host = u.Hostname()
	}
	s.state.Store(&state{})
	return s
}

// Prepare reads other files, and commit switches to them. If they cannot be used, there is an *Error and still a commit: it keeps
// the current pair, reports the error in Status, and lets Watch wait for better files.
func (s *Store) Prepare(f Files) (commit func(), err error) {
	next := s.load(f)
	if next.refused != nil {
		err = next.refused
	}
	return func() {
		s.changing.Lock()
		defer s.changing.Unlock()
		s.set(next)
	}, err
}

// Watch follows the changes of the files until ctx ends.
func (s *Store) Watch(ctx context.Context) {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.refresh()
		case <-ctx.Done():
			return
		}
	}
}

func (s *Store) refresh() {
	old := s.state.Load()
	next := s.load(old.files) // without the lock: a network file system may hang
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.state.Load() == old {
		s.set(next)
	}
}

func (s *Store) load(f Files) *state {
	next := &state{files: f}
	if f != (Files{}) {
		next.pair, next.refused = f.load(s.now())
	}
	return next
}

func (s *Store) set(next *state) {
	old := s.state.Load()
	switch {
	case next.refused != nil:
		next.pair = old.pair
		if old.refused == nil || *old.refused != *next.refused {
			s.log.Warn("the certificate files of WebConf cannot be used", "error", next.refused)
		}
	case next.pair != nil && (old.pair == nil || old.refused != nil || old.pair.Fingerprint != next.pair.Fingerprint):
		s.log.Info("WebConf uses the certificate from its files", "names", next.pair.Names, "expires", next.pair.Expires, "fingerprint", next.pair.Fingerprint)
	}
	s.state.Store(next)
}

// For returns the certificate for a client that asks for a server name (SNI), or nil if it gets the node's own.
func (s *Store) For(serverName string) *tls.Certificate {
	host := serverName
	if host == "" && net.ParseIP(s.host) != nil { // clients send no name for an address
		host = s.host
	}
	// The node's name is kept for clients that trust the owner, unless browsers are sent there.
	reserved := strings.EqualFold(host, s.node) && !strings.EqualFold(host, s.host)
	if p := s.state.Load().pair; p != nil && !reserved && !p.Expired(s.now()) && p.Covers(host) {
		return &p.tls
	}
	return nil
}

// Status is the state of the certificate files of WebConf. It is empty if there are none.
type Status struct {
	File        string       `json:"file"`
	Host        string       `json:"host"`                  // the host in the URL of WebConf
	Certificate *Certificate `json:"certificate,omitempty"` // the last good one, also after it has expired
	Refused     *Error       `json:"refused,omitempty"`     // why the files are not used as they are now
}

// Status returns the current state without reading the files.
func (s *Store) Status() Status {
	now := s.state.Load()
	if now.files == (Files{}) {
		return Status{}
	}
	status := Status{File: now.files.Certificate, Host: s.host, Refused: now.refused}
	if now.pair != nil {
		status.Certificate = &now.pair.Certificate
	}
	return status
}

// Serves reports whether there is a certificate that has not expired.
func (s Status) Serves(now time.Time) bool {
	return s.Certificate != nil && !s.Certificate.Expired(now)
}
