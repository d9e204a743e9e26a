// This file logs the user in and changes the code, also where a login holds only for its own session (p11/session_logins.go).

package tokens

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// LoginOfficer logs the security officer in. From then on, this worker creates only public objects.
func (w *Worker) LoginOfficer(a hsm.CodeArgs) (hsm.Empty, error) {
	defer clear(a.Code)
	t, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return hsm.Empty{}, err
	}

	s, err := w.newSession(t.SlotID)
	if err == nil {
		err = w.WithWriteLock(func() error {
			w.Lib.Officer = true
			return w.Direct.Login(s, pkcs11.CKU_SO, a.Code)
		})
	}
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.open[a.Serial] = &OpenToken{Slot: t.SlotID, LoginSession: s}
	}
	return hsm.Empty{}, p11.Failure("security officer of token "+a.Serial, err)
}

// loginUser logs the user in to the token of a session. It stops at the first refusal. The caller holds Worker.Lock for writing.
func (w *Worker) loginUser(s pkcs11.SessionHandle, code []byte) error {
	if !w.Profile.SessionLogins {
		return w.Direct.Login(s, pkcs11.CKU_USER, code)
	}
	slot := w.Lib.SlotOf(s)
	if err := w.loginEach(slot, code, s); err != nil {
		return err
	}

	size := p11.SessionLoginCount
	if w.Epoch == 0 {
		size = p11.SecondWorkerLoginCount
	}

	var sessions []pkcs11.SessionHandle
	for range size {
		one, err := w.Lib.Ctx.OpenSession(slot, ReadWrite)
		if err != nil {
			w.Lib.CloseAll(sessions)
			return p11.InCall("C_OpenSession", err)
		}
		sessions = append(sessions, one)
	}

	if err := w.loginEach(slot, code, sessions...); err != nil {
		w.Lib.CloseAll(sessions)
		return err
	}
	w.Lib.SessionLogins.Replace(slot, sessions)
	return nil
}

// loginEach logs the user in to sessions of a slot, until one fails.
func (w *Worker) loginEach(slot uint, code []byte, sessions ...pkcs11.SessionHandle) error {
	for _, s := range sessions {
		err := w.Direct.Login(s, pkcs11.CKU_USER, code)
		if p11.Returned(err, pkcs11.CKR_USER_TYPE_INVALID) {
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
func (w *Worker) unclearRefusal(slot uint) error {
	info, err := w.Lib.GetSlotInfo(slot)
	if err != nil || info.Flags&pkcs11.CKF_TOKEN_PRESENT == 0 {
		return &hsm.Error{Code: hsm.NoToken, Detail: "the device does not answer, or is locked"}
	}
	return &hsm.Error{Code: hsm.WrongCode, RV: pkcs11.CKR_USER_TYPE_INVALID, Call: "C_Login",
		Advice: "If it is right, check the name of the operator in the module's configuration"}
}

// changeCode calls C_SetPIN. The caller holds Worker.Lock for writing.
func (w *Worker) changeCode(s pkcs11.SessionHandle, old, code []byte) error {
	if !w.Profile.SessionLogins {
		return w.Direct.SetPIN(s, old, code)
	}

	// Such a module ignores the old PIN, and uses the session's login. So log in with the old PIN first, in a separate session,
	// because a wrong PIN would stay in the session.
	slot := w.Lib.SlotOf(s)
	own, err := w.Lib.Ctx.OpenSession(slot, ReadWrite)
	if err != nil {
		return p11.InCall("C_OpenSession", err)
	}
	defer w.Lib.Ctx.CloseSession(own)
	if err := w.loginEach(slot, old, own); err != nil {
		return err
	}
	if err := w.Direct.SetPIN(own, old, code); err != nil {
		return err
	}

	if w.loginEach(slot, code, w.Lib.SessionLogins.Sessions(slot)...) != nil {
		w.Lib.SessionLogins.Refuse(slot) // the PIN has changed all the same, and the daemon opens the token again
	}
	return nil
}
