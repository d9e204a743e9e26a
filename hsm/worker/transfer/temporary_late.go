// This file destroys the temporary keys of an export or import together, at its end. Each destruction takes three calls, because the
// object is checked before and after. On a network HSM, those of different keys run in parallel sessions.

package worker

import (
	"slices"

	"github.com/miekg/pkcs11"
)

// maxLateObjects is the number of temporary objects in a session above which none is left for the end.
const maxLateObjects = 6

// sharesSessionKeys reports whether the module has session objects that other sessions can use, and works for many at once.
func (w *worker) sharesSessionKeys() bool {
	return w.profile.Networked && !w.profile.OwnSessionKeys && w.lib.importsAsAsked()
}

// discard destroys a derived key that is no longer needed, or leaves that to closeTransferSession. The key from which it was derived
// lasts as long, so that exposes nothing more. The caller holds worker.lock for writing.
func (w *worker) discard(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) {
	own := w.lib.temporaryIn(s)
	i := slices.IndexFunc(own, func(o createdObject) bool { return o.handle == h })
	_, inTransfer := w.lib.transferSessions.Load(s)
	if !inTransfer || i < 0 || !own[i].inSession || len(own) > maxLateObjects || !w.sharesSessionKeys() {
		w.lib.DestroyObject(s, h)
	}
}

// closeTransferSession closes the session of an export or import, with its keys.
func (w *worker) closeTransferSession(t *openToken, s pkcs11.SessionHandle) {
	w.lib.transferSessions.Delete(s)
	if w.sharesSessionKeys() {
		w.destroyInParallel(t, s)
	}
	w.closeSession(s)
}

// destroyInParallel destroys the session objects of s. Those that it cannot destroy stay on record, so that closing s tries again.
func (w *worker) destroyInParallel(t *openToken, s pkcs11.SessionHandle) {
	own := w.lib.temporaryIn(s)
	if len(own) < 2 || slices.ContainsFunc(own, func(o createdObject) bool { return !o.inSession || o.addedByModule }) {
		return
	}

	gone := make([]bool, len(own))
	w.runInSessions(t, s, gone, func(w *worker, other pkcs11.SessionHandle, i int) bool {
		// A handle that another session does not know proves nothing, so only a destruction counts.
		there, _ := w.lib.exists(other, own[i])
		return there && w.lib.destroyAndCheck(other, own[i]) == nil
	}, func() {})

	for i, o := range own {
		if gone[i] {
			w.lib.forgetTemporary(s, o)
		}
	}
}
