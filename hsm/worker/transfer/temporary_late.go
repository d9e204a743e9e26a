// This file destroys the temporary keys of an export or import together, at its end. Each destruction takes three calls, because the
// object is checked before and after. On a network HSM, those of different keys run in parallel sessions.

package transfer

import (
	"slices"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// maxLateObjects is the number of temporary objects in a session above which none is left for the end.
const maxLateObjects = 6

// sharesSessionKeys reports whether the module has session objects that other sessions can use, and works for many at once.
func sharesSessionKeys(w *tokens.Worker) bool {
	return w.Profile.Networked && !w.Profile.OwnSessionKeys && w.Lib.ImportsAsAsked()
}

// discard destroys a derived key that is no longer needed, or leaves that to closeTransferSession. The key from which it was derived
// lasts as long, so that exposes nothing more. The caller holds Worker.Lock for writing.
func discard(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) {
	own := w.Lib.TemporaryIn(s)
	i := slices.IndexFunc(own, func(o p11.CreatedObject) bool { return o.Handle == h })
	_, inTransfer := w.Lib.TransferSessions.Load(s)
	if !inTransfer || i < 0 || !own[i].InSession || len(own) > maxLateObjects || !sharesSessionKeys(w) {
		w.Lib.DestroyObject(s, h)
	}
}

// closeTransferSession closes the session of an export or import, with its keys.
func closeTransferSession(w *tokens.Worker, t *tokens.OpenToken, s pkcs11.SessionHandle) {
	w.Lib.TransferSessions.Delete(s)
	if sharesSessionKeys(w) {
		destroyInParallel(w, t, s)
	}
	w.CloseSession(s)
}

// destroyInParallel destroys the session objects of s. Those that it cannot destroy stay on record, so that closing s tries again.
func destroyInParallel(w *tokens.Worker, t *tokens.OpenToken, s pkcs11.SessionHandle) {
	own := w.Lib.TemporaryIn(s)
	if len(own) < 2 || slices.ContainsFunc(own, func(o p11.CreatedObject) bool { return !o.InSession || o.AddedByModule }) {
		return
	}

	gone := make([]bool, len(own))
	w.RunInSessions(t, s, gone, func(w *tokens.Worker, other pkcs11.SessionHandle, i int) bool {
		// A handle that another session does not know proves nothing, so only a destruction counts.
		there, _ := w.Lib.Exists(other, own[i])
		return there && w.Lib.DestroyAndCheck(other, own[i]) == nil
	}, func() {})

	for i, o := range own {
		if gone[i] {
			w.Lib.ForgetTemporary(s, o)
		}
	}
}
