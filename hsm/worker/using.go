package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// withKeptSession runs f, which uses a key and neither searches nor changes objects. It does not wait for listings or for new keys. Its session is
// kept, because programs ask for thousands of signatures.
func (w *worker) withKeptSession(serial string, f func(pkcs11.SessionHandle) error) error {
	w.uses.RLock()
	defer w.uses.RUnlock()
	t, s, kept := w.keptSession(serial)
	if t == nil {
		return &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial}
	}
	if t.removed.Load() {
		return loggedOut(serial)
	}
	if kept {
		// After a lost login, OpenSC would try its copy of the code, which may have changed.
		if (w.profile.Family != hsm.FamilySmartCardHSM || w.loggedIn(s)) && f(s) == nil {
			w.keepSession(serial, t, s)
			return nil
		}
		w.ctx.CloseSession(s) // the device may have ended it; a new session shows the real error
	}
	s, err := w.ctx.OpenSession(t.slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
	if err != nil {
		return failure("token "+serial, err)
	}
	if !w.loggedIn(s) {
		w.ctx.CloseSession(s)
		return loggedOut(serial)
	}
	if err := t.note(f(s)); err != nil {
		w.ctx.CloseSession(s)
		return failure("token "+serial, err)
	}
	w.keepSession(serial, t, s)
	return nil
}

func (w *worker) keptSession(serial string) (*openToken, pkcs11.SessionHandle, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.open[serial]
	if t == nil || len(t.signing) == 0 {
		return t, 0, false
	}
	s := t.signing[len(t.signing)-1]
	t.signing = t.signing[:len(t.signing)-1]
	return t, s, true
}

// keepSession keeps a session for the next use, unless the token was closed meanwhile or has enough of them.
func (w *worker) keepSession(serial string, t *openToken, s pkcs11.SessionHandle) {
	w.mu.Lock()
	keep := w.open[serial] == t && len(t.signing) < hsm.SignSessions
	if keep {
		t.signing = append(t.signing, s)
	}
	w.mu.Unlock()
	if !keep {
		w.ctx.CloseSession(s)
	}
}
