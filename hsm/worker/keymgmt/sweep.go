package worker

import (
	"bytes"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// allObjectsComplete reports whether each file of a token is known to be a whole object.
func (c *listing) allObjectsComplete() bool {
	return c.folder.path != "" && c.surplus.files == c.surplus.found && c.reply.Loose == 0
}

// sweep removes what a killed import has left half written. Only SoftHSM writes objects in parts. Such an object may have no name
// yet, so the journal must show that the token had none before, and it must be the only one.
func (w *worker) sweep(a hsm.SweepArgs) (reply hsm.SweepReply, err error) {
	err = w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) (err error) {
		t.cacheLock.Lock()
		defer t.cacheLock.Unlock()
		w.removeLeftovers(t, s, 0) // the self-test reports what stays
		killed := w.lib.journal.takeDue(a.Serial, true, 0)
		if len(killed) > 0 {
			reply.Removed, err = w.removeUnfinished(s, a)
		}
		for _, e := range killed {
			w.lib.journal.end(e, err == nil)
		}
		return err
	})
	return reply, failure("token "+a.Serial, err)
}

// removeUnfinished looks twice, because another program may be in the middle of writing an object, which looks the same.
func (w *worker) removeUnfinished(s pkcs11.SessionHandle, a hsm.SweepArgs) (removed int, err error) {
	before, err := w.unfinishedObjects(s, a.IDs)
	if err != nil || len(before) == 0 {
		return 0, err
	}
	time.Sleep(a.Settle)
	still, err := w.unfinishedObjects(s, a.IDs)
	still = slices.DeleteFunc(still, func(h pkcs11.ObjectHandle) bool { return !slices.Contains(before, h) })
	if err != nil || len(still) != 1 {
		return 0, err
	}
	err = w.withWriteLock(func() error {
		if o := w.read(s, still[0]); !o.incomplete { // it is whole, and a search has left it out
			return nil
		}
		removed = 1
		return w.lib.DestroyObject(s, still[0])
	})
	return removed, err
}

// unfinishedObjects finds objects without their numbers, by the IDs that a journal knows, and those without anything, which
// can be found and not be read. One that the module fails to read may be whole, and does not count.
func (w *worker) unfinishedObjects(s pkcs11.SessionHandle, ids [][]byte) (found []pkcs11.ObjectHandle, err error) {
	err = w.withReadLock(func() error {
		readable, err := w.searchAll(s)
		if err != nil {
			return err
		}
		for _, h := range readable {
			o := w.read(s, h)
			id := o.values[pkcs11.CKA_ID]
			ours := len(id) == 0 || slices.ContainsFunc(ids, func(b []byte) bool { return bytes.Equal(b, id) })
			if o.incomplete && !o.readFailed && !o.unidentified && ours {
				found = append(found, h)
			}
		}
		ofSessions, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, false)})
		if err != nil {
			return err
		}
		all, err := w.lib.search(s, nil)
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
