// This file detects a token that SoftHSM has lost. Each login rewrites the token's file, and leaves it empty for a moment. A
// process that reads it just then, and notices a new object before it reads it again, permanently loses the token: it still lists
// the objects that it knew, but finds and creates no others. Only C_GetTokenInfo shows that, and only a new process helps. That
// call also reads the file, so it is repeated only after a failure.

package tokens

import (
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// TokenInfo calls C_GetTokenInfo, and records a failure for checkTokenReadable.
func (w *Worker) TokenInfo(slot uint) (pkcs11.TokenInfo, error) {
	info, err := w.Lib.GetTokenInfo(slot)
	if open := w.openTokenInSlot(slot); err != nil && open != nil {
		open.infoFailed.Store(true)
	}
	return info, err
}

// checkTokenReadable reports a token that the module has lost as absent, so that a new worker opens it again.
func (w *Worker) checkTokenReadable(t *OpenToken) error {
	if !w.Profile.Overlooks || !t.infoFailed.Swap(false) {
		return nil
	}

	for end := time.Now().Add(settleTime); ; time.Sleep(time.Millisecond) {
		err := w.WithReadLock(func() error {
			_, err := w.Lib.GetTokenInfo(t.Slot)
			return err
		})
		if err != pkcs11.Error(pkcs11.CKR_GENERAL_ERROR) {
			return nil // the listing reports other failures
		}
		if time.Now().After(end) {
			t.infoFailed.Store(true)
			return &hsm.Error{Code: hsm.NoToken, Detail: "the module no longer reads its files"}
		}
	}
}
