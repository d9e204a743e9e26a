// This file handles modules in which a login holds only for its own session (hsm.Quirks.SessionLogins), such as the NetHSM's. In
// PKCS#11 it holds for all sessions of a token. With such a module, the worker logs in to a fixed set of sessions when the token
// is opened, and lends those out instead of opening others. So it need not keep the PIN, and no later login can fail. That matters
// because such a module does not tell a wrong PIN from a lost connection.

package worker

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

const (
	// sessionLoginCount is the size of the set. It leaves room for other work in addition to hsm.SignSessions signatures.
	sessionLoginCount = hsm.SignSessions + 12
	// secondWorkerLoginCount is its size in a temporary second worker, which does one thing at a time.
	secondWorkerLoginCount = 2
)

// loggedInSessions is the set of logged-in sessions of one token.
type loggedInSessions struct {
	all, free []pkcs11.SessionHandle
	refused   bool // the device no longer accepts the PIN, which the module sends with each request
}

// sessionLogins holds these sets for the open tokens.
type sessionLogins struct {
	mu     sync.Mutex
	bySlot map[uint]*loggedInSessions
}

// lend takes a free session from the slot's set. managed is false if the slot has no set, and the caller then opens a session.
func (sl *sessionLogins) lend(slot uint) (s pkcs11.SessionHandle, managed bool, err error) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	one := sl.bySlot[slot]
	switch {
	case one == nil:
		return 0, false, nil
	case one.refused:
		return 0, true, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	case len(one.free) == 0:
		return 0, true, pkcs11.Error(pkcs11.CKR_SESSION_COUNT)
	}

	s = one.free[0]
	one.free = one.free[1:]
	return s, true, nil
}

// takeBack returns a session to its set, and reports whether it belongs to one. Otherwise the caller closes it.
func (sl *sessionLogins) takeBack(s pkcs11.SessionHandle) bool {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	for _, one := range sl.bySlot {
		if slices.Contains(one.all, s) {
			one.free = append(one.free, s)
			return true
		}
	}
	return false
}

// replace sets the sessions of a slot, or removes its set if there are none. It returns the former ones that are not in use.
func (sl *sessionLogins) replace(slot uint, sessions []pkcs11.SessionHandle) (unused []pkcs11.SessionHandle) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if old := sl.bySlot[slot]; old != nil {
		unused = old.free
	}
	delete(sl.bySlot, slot)
	if len(sessions) > 0 {
		sl.bySlot[slot] = &loggedInSessions{all: sessions, free: slices.Clone(sessions)}
	}
	return unused
}

// sessions returns all sessions of a slot's set, also those that are in use.
func (sl *sessionLogins) sessions(slot uint) []pkcs11.SessionHandle {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if one := sl.bySlot[slot]; one != nil {
		return one.all
	}
	return nil
}

// refuse records that the device has refused the PIN, so that no more sessions of the slot are lent.
func (sl *sessionLogins) refuse(slot uint) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if one := sl.bySlot[slot]; one != nil {
		one.refused = true
	}
}

func (sl *sessionLogins) isRefused(slot uint) bool {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	one := sl.bySlot[slot]
	return one != nil && one.refused
}

// noteRefusal returns err. If that says that the device has refused the PIN of a set, the token counts as logged out from now on.
func (l *library) noteRefusal(s pkcs11.SessionHandle, err error) error {
	if returned(err, pkcs11.CKR_USER_NOT_LOGGED_IN) {
		l.sessionLogins.refuse(l.slotOf(s))
	}
	return err
}

// GetSessionInfo shows no login once the device has refused the PIN of a set. The module would still show one.
func (l *library) GetSessionInfo(s pkcs11.SessionHandle) (pkcs11.SessionInfo, error) {
	info, err := l.Ctx.GetSessionInfo(s)
	if err == nil && l.sessionLogins.isRefused(info.SlotID) {
		info.State = pkcs11.CKS_RW_PUBLIC_SESSION
	}
	return info, err
}

// Logout ends the login of a session, and closes the unused sessions of its token's set.
func (l *library) Logout(s pkcs11.SessionHandle) error {
	err := l.Ctx.Logout(s)
	l.closeAll(l.sessionLogins.replace(l.slotOf(s), nil))
	return err
}

func (l *library) closeAll(sessions []pkcs11.SessionHandle) {
	for _, s := range sessions {
		l.Ctx.CloseSession(s)
	}
}

// loginUser logs the user in to the token of a session. It stops at the first refusal. The caller holds worker.lock for writing.
func (w *worker) loginUser(s pkcs11.SessionHandle, code []byte) error {
	if !w.profile.SessionLogins {
		return w.direct.login(s, pkcs11.CKU_USER, code)
	}
	slot := w.lib.slotOf(s)
	if err := w.loginEach(slot, code, s); err != nil {
		return err
	}

	size := sessionLoginCount
	if w.epoch == 0 {
		size = secondWorkerLoginCount
	}

	var sessions []pkcs11.SessionHandle
	for range size {
		one, err := w.lib.Ctx.OpenSession(slot, readWrite)
		if err != nil {
			w.lib.closeAll(sessions)
			return inCall("C_OpenSession", err)
		}
		sessions = append(sessions, one)
	}

	if err := w.loginEach(slot, code, sessions...); err != nil {
		w.lib.closeAll(sessions)
		return err
	}
	w.lib.sessionLogins.replace(slot, sessions)
	return nil
}

// loginEach logs the user in to sessions of a slot, until one fails.
func (w *worker) loginEach(slot uint, code []byte, sessions ...pkcs11.SessionHandle) error {
	for _, s := range sessions {
		err := w.direct.login(s, pkcs11.CKU_USER, code)
		if returned(err, pkcs11.CKR_USER_TYPE_INVALID) {
			return w.unclearRefusal(slot)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unclearRefusal interprets CKR_USER_TYPE_INVALID, which the NetHSM's module returns for a wrong PIN and also for a device that is
// unreachable or locked. If the device works, the PIN counts as wrong, so that it is not tried again.
func (w *worker) unclearRefusal(slot uint) error {
	info, err := w.lib.GetSlotInfo(slot)
	if err != nil || info.Flags&pkcs11.CKF_TOKEN_PRESENT == 0 {
		return &hsm.Error{Code: hsm.NoToken, Detail: "the device does not answer, or is locked"}
	}
	return &hsm.Error{Code: hsm.WrongCode, RV: pkcs11.CKR_USER_TYPE_INVALID, Call: "C_Login",
		Advice: "If it is right, check the name of the operator in the module's configuration"}
}

// changeCode calls C_SetPIN. The caller holds worker.lock for writing.
func (w *worker) changeCode(s pkcs11.SessionHandle, old, code []byte) error {
	if !w.profile.SessionLogins {
		return w.direct.setPIN(s, old, code)
	}

	// Such a module ignores the old PIN, and uses the session's login. So log in with the old PIN first, in a separate session,
	// because a wrong PIN would stay in the session.
	slot := w.lib.slotOf(s)
	own, err := w.lib.Ctx.OpenSession(slot, readWrite)
	if err != nil {
		return inCall("C_OpenSession", err)
	}
	defer w.lib.Ctx.CloseSession(own)
	if err := w.loginEach(slot, old, own); err != nil {
		return err
	}
	if err := w.direct.setPIN(own, old, code); err != nil {
		return err
	}

	if w.loginEach(slot, code, w.lib.sessionLogins.sessions(slot)...) != nil {
		w.lib.sessionLogins.refuse(slot) // the PIN has changed all the same, and the daemon opens the token again
	}
	return nil
}
