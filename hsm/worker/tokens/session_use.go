// This file runs the frequent operations of applications, such as signatures and decryptions, in pooled sessions
// (session_pool.go). They take only worker.useLock, so they do not wait for listings or for the generation of keys.

package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// withPooledSession runs f in a session of the token's pool. f may use a key, but must neither search nor change objects. If it
// fails in a reused session, it is called once more in a new one.
func (w *worker) withPooledSession(serial string, f func(pkcs11.SessionHandle) error) error {
	return w.awaitSession(func() error { return w.tryPooledSession(serial, f) })
}

// tryPooledSession is withPooledSession, but does not wait if other operations have all sessions.
func (w *worker) tryPooledSession(serial string, f func(pkcs11.SessionHandle) error) error {
	w.useLock.RLock()
	defer w.useLock.RUnlock()

	t := w.openTokenBySerial(serial)
	if t == nil {
		return &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial}
	}
	if t.removed.Load() || w.lib.sessionLogins.isRefused(t.slot) {
		return loggedOut(serial)
	}

	s, reused, err := w.borrow(t, true)
	if reused {
		// On a SmartCard-HSM, check the login first: if it is lost, OpenSC would try its cached PIN, which may have changed.
		works := w.profile.Family != hsm.FamilySmartCardHSM || w.loggedIn(s)
		if works {
			works = w.lib.noteRefusal(s, f(s)) == nil
		}
		w.giveBack(t, s, works)
		if works {
			return nil
		}

		// The device may have closed the reused session. A new one shows the real error.
		s, _, err = w.borrow(t, false)
	}
	if err != nil {
		return failure("token "+serial, err)
	}

	err = t.noteIfRemoved(w.lib.noteRefusal(s, f(s)))
	w.giveBack(t, s, err == nil)
	return failure("token "+serial, err)
}
