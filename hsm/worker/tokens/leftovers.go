// This file removes the objects that a killed worker or a failed call has left on a token. It must never destroy an object of
// another program. So an object counts as left over from a call only if the call's journal entry (p11/journal.go) proves one of these:
//   - It has the entry's random temporary ID.
//   - It is new, and has a label that is reserved for Keyferry, without the ID that belongs to that label.
//   - It is the only new object with the entry's public key or check value, its attributes are not as intended, and nobody else
//     has given it an ID or label.

package tokens

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// leftoversOf returns the objects that provably come from the call of an entry, by the rules at the top of this file. The caller
// holds Worker.Lock for writing.
func (w *Worker) leftoversOf(s pkcs11.SessionHandle, e *p11.JournalEntry) ([]p11.CreatedObject, error) {
	all, err := w.Lib.Candidates(s, e)
	if err != nil {
		return nil, err
	}
	want := e.Intent.Want
	class := p11.NumberIn(want, pkcs11.CKA_CLASS)
	missing := map[string]int{} // counts the objects from before the call that were not found again
	for _, name := range e.Before {
		missing[name]++
	}

	var named []p11.CreatedObject      // recognized by ID or label
	var unnamed []p11.CreatedObject    // recognized only by public key or check value
	var publicKeys []p11.CreatedObject // the public key objects of such a private key
	for _, o := range all {
		_, old := missing[o.String()]
		switch id := o.Names[pkcs11.CKA_ID]; {
		case old: // it was there before the call
			missing[o.String()]--
		case w.Lib.IsLiveTemporary(o.Names): // an open session still uses it
		case e.Temporary && bytes.Equal(id, p11.ValueIn(want, pkcs11.CKA_ID)):
			named = append(named, o)
		case w.Lib.WellBehaved, p11.IsTemporaryID(id), len(id) > 0 && bytes.Equal(id, e.CopyOf):
			// Not ours: this module never loses an ID, or the object is from another call, or it is the real key.
		case e.Temporary && bytes.HasPrefix(o.Names[pkcs11.CKA_LABEL], []byte(hsm.Temporary)):
			named = append(named, o)
		case e.Intent.OwnKey() && !p11.IsOwnID(id) && bytes.Equal(o.Names[pkcs11.CKA_LABEL], p11.ValueIn(want, pkcs11.CKA_LABEL)):
			named = append(named, o)
		case !bytes.HasPrefix(p11.ValueIn(want, pkcs11.CKA_LABEL), o.Names[pkcs11.CKA_LABEL]): // somebody else has labeled it
		case e.Identity == nil || !w.hasIdentity(s, o.Handle, e.Identity): // it is not provably the same key
		case o.Class() == class:
			unnamed = append(unnamed, o)
		case o.Class() == pkcs11.CKO_PUBLIC_KEY && class == pkcs11.CKO_PRIVATE_KEY:
			publicKeys = append(publicKeys, o)
		}
	}

	// An object without its ID counts only if no other can be the new one, and if it is not as intended.
	renamed := slices.ContainsFunc(e.Before, func(name string) bool { return missing[name] > 0 }) // if an old object was renamed, it could seem new
	if len(unnamed) != 1 || renamed || slices.ContainsFunc(named, func(o p11.CreatedObject) bool { return o.Class() == class }) {
		return named, nil
	}
	got, err := w.Lib.ReadBack(s, unnamed[0].Handle, e.Intent)
	if err != nil || len(e.Intent.Faults(got)) == 0 {
		return named, err
	}
	return slices.Concat(unnamed, named, publicKeys), nil
}

// hasIdentity reports whether an object has the given public key or check value. The caller holds Worker.Lock for writing.
func (w *Worker) hasIdentity(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, identity []byte) bool {
	has, _ := w.identityOf(s, h, identity)
	return bytes.Equal(has, identity)
}

// identityOf returns the public key or check value of an object, or nil if it cannot be verified. expected is offered as a
// candidate for the public key. A key that was generated on this token (CKA_LOCAL) cannot come from an import: it is reported as
// an original, and is not asked for a proof.
func (w *Worker) identityOf(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, expected []byte) (identity []byte, original bool) {
	switch o := w.Read(s, h); {
	case o.Incomplete:
		return nil, false
	case o.IsKey() && o.Bool(pkcs11.CKA_LOCAL):
		return nil, true
	case o.Class == pkcs11.CKO_SECRET_KEY:
		return w.AlreadyLocked().CheckValue(s, h, o), false
	case o.Class == pkcs11.CKO_PRIVATE_KEY:
		view := p11.ObjectMap{0: {Class: pkcs11.CKO_PUBLIC_KEY, Values: o.Values, Pairing: p11.Pairing{Kind: o.Kind, Public: expected}}}
		return w.AlreadyLocked().Identify(s, h, o, PublicKeys(view)).Public, false
	default:
		return o.Public, false
	}
}

// leftoverPause is the time after which a listing tries again to remove an object that could not be destroyed.
const leftoverPause = 10 * time.Second

// RemoveLeftovers removes the objects of the journal's abandoned entries, and returns the first failure. The caller holds
// OpenToken.CacheLock, so that no listing shows these objects.
func (w *Worker) RemoveLeftovers(t *OpenToken, s pkcs11.SessionHandle, pause time.Duration) (err error) {
	for _, e := range w.Lib.Journal.TakeDue(w.Lib.SerialOf(t.Slot), false, pause) {
		failed := w.WithWriteLock(func() error {
			if f, err := w.Family(s); err != nil {
				return err
			} else if f != nil && e.Place != 0 {
				return f.Sweep(e)
			}
			left, err := w.leftoversOf(s, e)
			if err == nil && !w.loggedIn(s) { // without a login, the search could not have found private keys
				err = pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
			}
			return cmp.Or(err, w.Lib.RemoveAll(s, left))
		})

		w.Lib.Journal.End(e, failed == nil)
		err = cmp.Or(err, failed)
	}

	return err
}

// Another node may be using the same token. So a temporary object that is not in this journal is left over only after some time.
const (
	orphanAge          = 2 * time.Second
	journaledOrphanAge = time.Hour // for an object in another node's journal: that node removes it sooner, unless it is lost
)

// SweepTemporary removes the temporary objects that killed processes have left, whether they are in this journal or not. It
// returns the first failure.
func (w *Worker) SweepTemporary(t *OpenToken, s pkcs11.SessionHandle) error {
	t.CacheLock.Lock()
	err := w.RemoveLeftovers(t, s, 0)
	t.CacheLock.Unlock()

	// A second worker (epoch 0) would disturb the main one. A module that removes its session objects leaves only what is in the
	// journal.
	if w.Epoch == 0 || (w.Lib.WellBehaved && !w.HasRSAAESWrap(s) && w.Lib.Journal.IsPersistent()) {
		return err
	}

	var orphans []p11.CreatedObject
	w.WithReadLock(func() error {
		orphans, _ = w.Lib.WithName(s, nil, p11.TemporaryLabel) // after a failure, the next login searches again
		orphans = slices.DeleteFunc(orphans, func(o p11.CreatedObject) bool {
			at, dated := p11.CreatedAt(o.Names[pkcs11.CKA_ID])
			return !p11.IsTemporaryID(o.Names[pkcs11.CKA_ID]) || w.Lib.IsLiveTemporary(o.Names) || (dated && time.Since(at) < journaledOrphanAge)
		})
		return nil
	})

	if len(orphans) == 0 {
		return err
	}
	time.Sleep(orphanAge)
	return cmp.Or(err, w.WithWriteLock(func() error { return w.Lib.RemoveAll(s, orphans) }))
}
