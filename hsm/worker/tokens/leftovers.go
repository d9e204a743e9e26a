// This file removes the objects that a killed worker or a failed call has left on a token. It must never destroy an object of
// another program. So an object counts as left over from a call only if the call's journal entry (journal.go) proves one of these:
//   - It has the entry's random temporary ID.
//   - It is new, and has a label that is reserved for Keyferry, without the ID that belongs to that label.
//   - It is the only new object with the entry's public key or check value, its attributes are not as intended, and nobody else
//     has given it an ID or label.

package worker

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// addJournalEntry writes the entry for a creation, with the existing objects that could later be mistaken for the new one. The
// caller holds worker.lock for writing.
func (l *library) addJournalEntry(s pkcs11.SessionHandle, c creation) (*journalEntry, error) {
	e := &journalEntry{Token: l.serialOf(l.slotOf(s)), Intent: l.attainable(c.intent()), Temporary: c.temporary}
	if !c.knownToWork {
		e.Identity = c.identity
		e.CopyOf = c.copyOf
	}

	if !l.wellBehaved {
		before, err := l.candidates(s, e, l.unlabeledIn(l.slotOf(s)))
		if err != nil {
			return nil, err
		}
		for _, o := range before {
			if !isTemporaryID(o.names[pkcs11.CKA_ID]) && !l.isLiveTemporary(o.names) && !l.isAnotherKey(s, o, e) {
				e.Before = append(e.Before, o.String())
			}
		}
	}

	return e, l.journal.add(e)
}

// isAnotherKey reports whether an existing object has the ID and label that the new one would get if the module dropped them, but
// provably is another key. Such an object must not be in journalEntry.Before, where it would hide the new one.
func (l *library) isAnotherKey(s pkcs11.SessionHandle, o createdObject, e *journalEntry) bool {
	id := o.names[pkcs11.CKA_ID]
	if e.Identity == nil || len(o.names[pkcs11.CKA_LABEL]) > 0 || (len(id) > 0 && !bytes.Equal(id, valueIn(e.Intent.Want, pkcs11.CKA_ID))) {
		return false
	}
	identity, original := l.identityOf(s, o.handle, e.Identity)
	return original || (identity != nil && !bytes.Equal(identity, e.Identity))
}

func (l *library) serialOf(slot uint) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.serials[slot]
}

// noteLogin records which token is in a slot, for the journal.
func (l *library) noteLogin(slot uint, serial string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.serials[slot] = serial
	delete(l.unlabeled, slot)
}

// noteUnlabeled records the objects of a large token that have an ID and no label, such as Java's keys, so that addJournalEntry
// need not read thousands of them. If this is outdated, a wrong ID gets into journalEntry.Before. That only keeps leftoversOf from
// removing objects that lack their ID and label.
func (l *library) noteUnlabeled(slot uint, unlabeled objectMap) {
	maps.DeleteFunc(unlabeled, func(_ pkcs11.ObjectHandle, o object) bool { return len(o.values[pkcs11.CKA_ID]) == 0 })
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlabeled[slot] = unlabeled
}

func (l *library) unlabeledIn(slot uint) objectMap {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unlabeled[slot]
}

func (o createdObject) class() uint {
	class, _ := object{values: o.names}.ulong(pkcs11.CKA_CLASS)
	return class
}

// String returns the class, ID and label, in the form that journalEntry.Before stores.
func (o createdObject) String() string {
	return fmt.Sprintf("%d %x %x", o.class(), o.names[pkcs11.CKA_ID], o.names[pkcs11.CKA_LABEL])
}

// candidates returns the objects with an ID or label that the objects of an entry can have. That includes the empty label, if the
// module may ignore labels.
func (l *library) candidates(s pkcs11.SessionHandle, e *journalEntry, unlabeled objectMap) ([]createdObject, error) {
	names := slices.DeleteFunc(only(e.Intent.Want, pkcs11.CKA_ID, pkcs11.CKA_LABEL), func(a *pkcs11.Attribute) bool { return len(a.Value) == 0 })
	if e.Identity != nil {
		names = append(names, attr(pkcs11.CKA_LABEL, ""))
	}
	return l.withName(s, unlabeled, names...)
}

// withName returns the token objects that have one of the IDs or labels, with private and secret keys before public keys. Objects
// in unlabeled are not read again.
func (l *library) withName(s pkcs11.SessionHandle, unlabeled objectMap, names ...*pkcs11.Attribute) (list []createdObject, err error) {
	seen := map[pkcs11.ObjectHandle]bool{}
	for _, name := range names {
		found, err := l.searchIf(s, attributes{attr(pkcs11.CKA_TOKEN, true), name})
		if err != nil {
			return nil, err
		}

		for _, h := range found {
			var got map[uint][]byte
			var err error
			if o, known := unlabeled[h]; known && len(name.Value) == 0 {
				got = map[uint][]byte{pkcs11.CKA_CLASS: attr(pkcs11.CKA_CLASS, o.class).Value, pkcs11.CKA_ID: o.values[pkcs11.CKA_ID]}
			} else {
				got, err = l.namesOf(s, h)
			}
			if err != nil && !returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
				return nil, err
			}
			if err == nil && !seen[h] && bytes.Equal(got[name.Type], name.Value) { // compare again, because modules ignore parts of a search template
				seen[h] = true
				list = append(list, createdObject{handle: h, names: got})
			}
		}
	}

	slices.SortStableFunc(list, func(a, b createdObject) int { return cmp.Compare(b.class(), a.class()) })
	return list, nil
}

// leftoversOf returns the objects that provably come from the call of an entry, by the rules at the top of this file. The caller
// holds worker.lock for writing.
func (w *worker) leftoversOf(s pkcs11.SessionHandle, e *journalEntry) ([]createdObject, error) {
	all, err := w.lib.candidates(s, e, nil)
	if err != nil {
		return nil, err
	}
	want := e.Intent.Want
	class := numberIn(want, pkcs11.CKA_CLASS)
	missing := map[string]int{} // counts the objects from before the call that were not found again
	for _, name := range e.Before {
		missing[name]++
	}

	var named []createdObject      // recognized by ID or label
	var unnamed []createdObject    // recognized only by public key or check value
	var publicKeys []createdObject // the public key objects of such a private key
	for _, o := range all {
		_, old := missing[o.String()]
		switch id := o.names[pkcs11.CKA_ID]; {
		case old: // it was there before the call
			missing[o.String()]--
		case w.lib.isLiveTemporary(o.names): // an open session still uses it
		case e.Temporary && bytes.Equal(id, valueIn(want, pkcs11.CKA_ID)):
			named = append(named, o)
		case w.lib.wellBehaved, isTemporaryID(id), len(id) > 0 && bytes.Equal(id, e.CopyOf):
			// Not ours: this module never loses an ID, or the object is from another call, or it is the real key.
		case e.Temporary && bytes.HasPrefix(o.names[pkcs11.CKA_LABEL], []byte(hsm.Temporary)):
			named = append(named, o)
		case e.Intent.ownKey() && !isOwnID(id) && bytes.Equal(o.names[pkcs11.CKA_LABEL], valueIn(want, pkcs11.CKA_LABEL)):
			named = append(named, o)
		case !bytes.HasPrefix(valueIn(want, pkcs11.CKA_LABEL), o.names[pkcs11.CKA_LABEL]): // somebody else has labeled it
		case e.Identity == nil || !w.hasIdentity(s, o.handle, e.Identity): // it is not provably the same key
		case o.class() == class:
			unnamed = append(unnamed, o)
		case o.class() == pkcs11.CKO_PUBLIC_KEY && class == pkcs11.CKO_PRIVATE_KEY:
			publicKeys = append(publicKeys, o)
		}
	}

	// An object without its ID counts only if no other can be the new one, and if it is not as intended.
	renamed := slices.ContainsFunc(e.Before, func(name string) bool { return missing[name] > 0 }) // if an old object was renamed, it could seem new
	if len(unnamed) != 1 || renamed || slices.ContainsFunc(named, func(o createdObject) bool { return o.class() == class }) {
		return named, nil
	}
	got, err := w.lib.readBack(s, unnamed[0].handle, e.Intent)
	if err != nil || len(e.Intent.faults(got)) == 0 {
		return named, err
	}
	return slices.Concat(unnamed, named, publicKeys), nil
}

// hasIdentity reports whether an object has the given public key or check value. The caller holds worker.lock for writing.
func (w *worker) hasIdentity(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, identity []byte) bool {
	has, _ := w.identityOf(s, h, identity)
	return bytes.Equal(has, identity)
}

// identityOf returns the public key or check value of an object, or nil if it cannot be verified. expected is offered as a
// candidate for the public key. A key that was generated on this token (CKA_LOCAL) cannot come from an import: it is reported as
// an original, and is not asked for a proof.
func (w *worker) identityOf(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, expected []byte) (identity []byte, original bool) {
	switch o := w.read(s, h); {
	case o.incomplete:
		return nil, false
	case o.isKey() && o.bool(pkcs11.CKA_LOCAL):
		return nil, true
	case o.class == pkcs11.CKO_SECRET_KEY:
		return w.alreadyLocked().checkValue(s, h, o), false
	case o.class == pkcs11.CKO_PRIVATE_KEY:
		view := objectMap{0: {class: pkcs11.CKO_PUBLIC_KEY, values: o.values, pairing: pairing{kind: o.kind, public: expected}}}
		return w.alreadyLocked().identify(s, h, o, publicKeys(view)).public, false
	default:
		return o.public, false
	}
}

// leftoverPause is the time after which a listing tries again to remove an object that could not be destroyed.
const leftoverPause = 10 * time.Second

// removeLeftovers removes the objects of the journal's abandoned entries, and returns the first failure. The caller holds
// openToken.cacheLock, so that no listing shows these objects.
func (w *worker) removeLeftovers(t *openToken, s pkcs11.SessionHandle, pause time.Duration) (err error) {
	for _, e := range w.lib.journal.takeDue(w.lib.serialOf(t.slot), false, pause) {
		failed := w.withWriteLock(func() error {
			if f, err := w.family(s); err != nil {
				return err
			} else if f != nil && e.Place != 0 {
				return f.sweep(e)
			}
			left, err := w.leftoversOf(s, e)
			if err == nil && !w.loggedIn(s) { // without a login, the search could not have found private keys
				err = pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
			}
			return cmp.Or(err, w.lib.removeAll(s, left))
		})

		w.lib.journal.end(e, failed == nil)
		err = cmp.Or(err, failed)
	}

	return err
}

// Another node may be using the same token. So a temporary object that is not in this journal is left over only after some time.
const (
	orphanAge          = 2 * time.Second
	journaledOrphanAge = time.Hour // for an object in another node's journal: that node removes it sooner, unless it is lost
)

// sweepTemporary removes the temporary objects that killed processes have left, whether they are in this journal or not. It
// returns the first failure.
func (w *worker) sweepTemporary(t *openToken, s pkcs11.SessionHandle) error {
	t.cacheLock.Lock()
	err := w.removeLeftovers(t, s, 0)
	t.cacheLock.Unlock()

	// A second worker (epoch 0) would disturb the main one. A module that removes its session objects leaves only what is in the
	// journal.
	if w.epoch == 0 || (w.lib.wellBehaved && !w.hasRSAAESWrap(s) && w.lib.journal.isPersistent()) {
		return err
	}

	var orphans []createdObject
	w.withReadLock(func() error {
		orphans, _ = w.lib.withName(s, nil, temporaryLabel) // after a failure, the next login searches again
		orphans = slices.DeleteFunc(orphans, func(o createdObject) bool {
			at, dated := createdAt(o.names[pkcs11.CKA_ID])
			return !isTemporaryID(o.names[pkcs11.CKA_ID]) || w.lib.isLiveTemporary(o.names) || (dated && time.Since(at) < journaledOrphanAge)
		})
		return nil
	})

	if len(orphans) == 0 {
		return err
	}
	time.Sleep(orphanAge)
	return cmp.Or(err, w.withWriteLock(func() error { return w.lib.removeAll(s, orphans) }))
}
