package keymgmt

import (
	"bytes"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Sweep removes what a killed import has left half written. Only SoftHSM writes objects in parts. Such an object may have no name
// yet, so the journal must show that the token had none before, and it must be the only one.
func Sweep(w *tokens.Worker, a hsm.SweepArgs) (reply hsm.SweepReply, err error) {
	err = w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) (err error) {
		t.CacheLock.Lock()
		defer t.CacheLock.Unlock()
		w.RemoveLeftovers(t, s, 0) // the self-test reports what stays
		killed := w.Lib.Journal.TakeDue(a.Serial, true, 0)
		if len(killed) > 0 {
			reply.Removed, err = removeUnfinished(w, s, a)
		}
		for _, e := range killed {
			w.Lib.Journal.End(e, err == nil)
		}
		return err
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

// removeUnfinished looks twice, because another program may be in the middle of writing an object, which looks the same.
func removeUnfinished(w *tokens.Worker, s pkcs11.SessionHandle, a hsm.SweepArgs) (removed int, err error) {
	before, err := unfinishedObjects(w, s, a.IDs)
	if err != nil || len(before) == 0 {
		return 0, err
	}
	time.Sleep(a.Settle)
	still, err := unfinishedObjects(w, s, a.IDs)
	still = slices.DeleteFunc(still, func(h pkcs11.ObjectHandle) bool { return !slices.Contains(before, h) })
	if err != nil || len(still) != 1 {
		return 0, err
	}
	err = w.WithWriteLock(func() error {
		if o := w.Read(s, still[0]); !o.Incomplete { // it is whole, and a search has left it out
			return nil
		}
		removed = 1
		return w.Lib.DestroyObject(s, still[0])
	})
	return removed, err
}

// unfinishedObjects finds objects without their numbers, by the IDs that a journal knows, and those without anything, which
// can be found and not be read. One that the module fails to read may be whole, and does not count.
func unfinishedObjects(w *tokens.Worker, s pkcs11.SessionHandle, ids [][]byte) (found []pkcs11.ObjectHandle, err error) {
	err = w.WithReadLock(func() error {
		readable, err := w.SearchAll(s)
		if err != nil {
			return err
		}
		for _, h := range readable {
			o := w.Read(s, h)
			id := o.Values[pkcs11.CKA_ID]
			ours := len(id) == 0 || slices.ContainsFunc(ids, func(b []byte) bool { return bytes.Equal(b, id) })
			if o.Incomplete && !o.ReadFailed && !o.Unidentified && ours {
				found = append(found, h)
			}
		}
		ofSessions, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, false)})
		if err != nil {
			return err
		}
		all, err := w.Lib.Search(s, nil)
		known := map[pkcs11.ObjectHandle]bool{}
		for _, h := range slices.Concat(readable, ofSessions) {
			known[h] = true
		}
		for _, h := range all {
			if !known[h] {
				found = append(found, h)
			}
		}
		return err
	})
	return found, err
}
