// This file lets an operation wait for a session if other operations have all that the device allows. An export or import keeps
// its session over many calls.

package tokens

import (
	"time"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// sessionWait is half of the shortest deadline of a call. A worker that misses a deadline is killed.
const sessionWait = 15 * time.Second

// awaitSession calls try, and again while that fails with CKR_SESSION_COUNT and this worker has sessions that it will close. The
// caller holds neither Worker.Lock nor Worker.UseLock, because the other operations need them to finish.
func (w *Worker) awaitSession(try func() error) error {
	start := time.Now()
	for {
		wasBusy := w.hasBusySessions() // also before the call, because the last one may be closed just after the refusal
		err := try()
		if !p11.Returned(err, pkcs11.CKR_SESSION_COUNT) {
			return err
		}
		if (!wasBusy && !w.hasBusySessions()) || time.Since(start) > sessionWait {
			return err
		}
		time.Sleep(refusalPause)
	}
}

// hasBusySessions reports whether more sessions are open than the one that keeps the login of each token.
func (w *Worker) hasBusySessions() bool {
	w.mu.Lock()
	logins := len(w.open)
	w.mu.Unlock()

	return w.Lib.SessionCount() > logins
}
