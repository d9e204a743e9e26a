// This file handles modules in which a login holds only for its own session (hsm.Quirks.SessionLogins), such as the NetHSM's. In
// PKCS#11 it holds for all sessions of a token. With such a module, the worker logs in to a fixed set of sessions when the token
// is opened, and lends those out instead of opening others. So it need not keep the PIN, and no later login can fail. That matters
// because such a module does not tell a wrong PIN from a lost connection.

package p11

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

const (
	// SessionLoginCount is the size of the set. It leaves room for other work in addition to hsm.SignSessions signatures.
	SessionLoginCount = hsm.SignSessions + 12
	// SecondWorkerLoginCount is its size in a temporary second worker, which does one thing at a time.
	SecondWorkerLoginCount = 2
)

// loggedInSessions is the set of logged-in sessions of one token.
type loggedInSessions struct {
	all, free []pkcs11.SessionHandle
	refused   bool // the device no longer accepts the PIN, which the module sends with each request
}

// SessionLogins holds these sets for the open tokens.
type SessionLogins struct {
	mu     sync.Mutex
	bySlot map[uint]*loggedInSessions
}

// lend takes a free session from the slot's set. managed is false if the slot has no set, and the caller then opens a session.
func (sl *SessionLogins) lend(slot uint) (s pkcs11.SessionHandle, managed bool, err error) {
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
func (sl *SessionLogins) takeBack(s pkcs11.SessionHandle) bool {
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

// Replace sets the sessions of a slot, or removes its set if there are none. It returns the former ones that are not in use.
func (sl *SessionLogins) Replace(slot uint, sessions []pkcs11.SessionHandle) (unused []pkcs11.SessionHandle) {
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

// Sessions returns all sessions of a slot's set, also those that are in use.
func (sl *SessionLogins) Sessions(slot uint) []pkcs11.SessionHandle {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if one := sl.bySlot[slot]; one != nil {
		return one.all
	}
	return nil
}

// Refuse records that the device has refused the PIN, so that no more sessions of the slot are lent.
func (sl *SessionLogins) Refuse(slot uint) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if one := sl.bySlot[slot]; one != nil {
		one.refused = true
	}
}

func (sl *SessionLogins) IsRefused(slot uint) bool {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	one := sl.bySlot[slot]
	return one != nil && one.refused
}

// NoteRefusal returns err. If that says that the device has refused the PIN of a set, the token counts as logged out from now on.
func (l *Library) NoteRefusal(s pkcs11.SessionHandle, err error) error {
	if Returned(err, pkcs11.CKR_USER_NOT_LOGGED_IN) {
		l.SessionLogins.Refuse(l.SlotOf(s))
	}
	return err
}

// GetSessionInfo shows no login once the device has refused the PIN of a set. The module would still show one.
func (l *Library) GetSessionInfo(s pkcs11.SessionHandle) (pkcs11.SessionInfo, error) {
	info, err := l.Ctx.GetSessionInfo(s)
	if err == nil && l.SessionLogins.IsRefused(info.SlotID) {
		info.State = pkcs11.CKS_RW_PUBLIC_SESSION
	}
	return info, err
}

// Logout ends the login of a session, and closes the unused sessions of its token's set.
func (l *Library) Logout(s pkcs11.SessionHandle) error {
	err := l.Ctx.Logout(s)
	l.CloseAll(l.SessionLogins.Replace(l.SlotOf(s), nil))
	return err
}

func (l *Library) CloseAll(sessions []pkcs11.SessionHandle) {
	for _, s := range sessions {
		l.Ctx.CloseSession(s)
	}
}
