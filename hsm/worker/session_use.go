package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// withPooledSession runs f, which uses a key and neither searches nor changes objects. It does not wait for listings or for new keys. Its session is
// kept, because programs ask for thousands of signatures.
func (w *worker) withPooledSession(serial string, f func(pkcs11.SessionHandle) error) error {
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
		// After a lost login, OpenSC would try its copy of the code, which may have changed.
		works := (w.profile.Family != hsm.FamilySmartCardHSM || w.loggedIn(s)) && w.lib.noteRefusal(s, f(s)) == nil
		if w.giveBack(t, s, works); works {
			return nil
		}
		s, _, err = w.borrow(t, false) // the device may have ended it; a new session shows the real error
	}
	if err == nil {
		err = t.noteIfRemoved(w.lib.noteRefusal(s, f(s)))
		w.giveBack(t, s, err == nil)
	}
	return failure("token "+serial, err)
}
