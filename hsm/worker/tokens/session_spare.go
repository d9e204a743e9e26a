// This file keeps one spare session for each token of a network HSM. Listings and questions for names follow each other closely, and
// opening and closing a session would cost each of them two round trips. The login is still checked each time.

package tokens

import (
	"sync"

	"github.com/miekg/pkcs11"
)

// A spareSession holds an idle session without objects or operations.
type spareSession struct {
	mu     sync.Mutex
	handle pkcs11.SessionHandle
	held   bool
	ended  bool // the token is closed
}

func (p *spareSession) take() (s pkcs11.SessionHandle, held bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	held = p.held
	p.held = false
	return p.handle, held
}

// put offers a session, and reports whether it is kept.
func (p *spareSession) put(s pkcs11.SessionHandle) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held || p.ended {
		return false
	}
	p.handle = s
	p.held = true
	return true
}

// end makes put refuse all sessions.
func (p *spareSession) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
}

// closeSpare closes the spare session of a token, and reports whether there was one. The caller holds Worker.Lock or Worker.UseLock.
func (w *Worker) closeSpare(t *OpenToken) bool {
	s, held := t.spare.take()
	if held {
		w.Lib.CloseSession(s)
	}
	return held
}

// WithSpareSession is like WithSession, but reuses the session on a network HSM. A session in which something has failed is closed.
func (w *Worker) WithSpareSession(serial string, f func(*OpenToken, pkcs11.SessionHandle) error) error {
	if !w.Profile.Networked {
		return w.WithSession(serial, f)
	}

	t, s, err := w.spareOrNewSession(serial)
	if err != nil {
		return err
	}

	failures := w.Direct.Unfinished.Load()
	err = t.NoteIfRemoved(f(t, s))
	clean := err == nil && failures == w.Direct.Unfinished.Load() && len(w.Lib.TemporaryIn(s)) == 0
	if !clean || !t.spare.put(s) {
		w.CloseSession(s)
	}
	return err
}

// spareOrNewSession returns the spare session of a token if that is still logged in. Otherwise a new one shows what is wrong.
func (w *Worker) spareOrNewSession(serial string) (*OpenToken, pkcs11.SessionHandle, error) {
	t := w.OpenTokenBySerial(serial)
	if t == nil {
		return w.OpenSession(serial)
	}

	s, held := t.spare.take()
	if !held {
		return w.OpenSession(serial)
	}
	if !t.Removed.Load() && w.stillLoggedIn(s) {
		return t, s, nil
	}

	w.CloseSession(s)
	return w.OpenSession(serial)
}
