// This file runs the frequent operations of applications, such as signatures and decryptions, in pooled sessions
// (session_pool.go). They take only Worker.UseLock, so they do not wait for listings or for the generation of keys.

package tokens

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// WithPooledSession runs f in a session of the token's pool. f may use a key, but must neither search nor change objects. If it
// fails in a reused session, it is called once more in a new one.
func (w *Worker) WithPooledSession(serial string, f func(pkcs11.SessionHandle) error) error {
	return w.awaitSession(func() error { return w.tryPooledSession(serial, f) })
}

// tryPooledSession is WithPooledSession, but does not wait if other operations have all sessions.
func (w *Worker) tryPooledSession(serial string, f func(pkcs11.SessionHandle) error) error {
	w.UseLock.RLock()
	defer w.UseLock.RUnlock()

	t := w.OpenTokenBySerial(serial)
	if t == nil {
		return &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial}
	}
	if t.Removed.Load() || w.Lib.SessionLogins.IsRefused(t.Slot) {
		return loggedOut(serial)
	}

	s, reused, err := w.borrow(t, true)
	if reused {
		// On a SmartCard-HSM, check the login first: if it is lost, OpenSC would try its cached PIN, which may have changed.
		works := w.Profile.Family != hsm.FamilySmartCardHSM || w.loggedIn(s)
		if works {
			works = w.Lib.NoteRefusal(s, f(s)) == nil
		}
		w.giveBack(t, s, works)
		if works {
			return nil
		}

		// The device may have closed the reused session. A new one shows the real error.
		s, _, err = w.borrow(t, false)
	}
	if err != nil {
		return p11.Failure("token "+serial, err)
	}

	err = t.NoteIfRemoved(w.Lib.NoteRefusal(s, f(s)))
	w.giveBack(t, s, err == nil)
	return p11.Failure("token "+serial, err)
}
