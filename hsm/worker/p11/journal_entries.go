// This file writes the journal entry for a call, and finds the objects that an entry could stand for. tokens/leftovers.go decides
// which of those are removed.

package p11

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// addJournalEntry writes the entry for a creation, with the existing objects that could later be mistaken for the new one. The
// caller holds Worker.Lock for writing.
func (l *Library) addJournalEntry(s pkcs11.SessionHandle, c Creation) (*JournalEntry, error) {
	e := &JournalEntry{Token: l.SerialOf(l.SlotOf(s)), Intent: l.attainable(c.intent()), Temporary: c.temporary}
	if !c.knownToWork {
		e.Identity = c.Identity
		e.CopyOf = c.CopyOf
	}

	if !l.WellBehaved {
		// No object with a temporary ID gets into Before, so a search for one would be wasted.
		names := slices.DeleteFunc(e.candidateNames(), func(a *pkcs11.Attribute) bool { return a.Type == pkcs11.CKA_ID && IsTemporaryID(a.Value) })
		before, err := l.WithName(s, l.unlabeledIn(l.SlotOf(s)), names...)
		if err != nil {
			return nil, err
		}
		for _, o := range before {
			if !IsTemporaryID(o.Names[pkcs11.CKA_ID]) && !l.IsLiveTemporary(o.Names) && !l.isAnotherKey(s, o, e) {
				e.Before = append(e.Before, o.String())
			}
		}
	}

	return e, l.Journal.Add(e)
}

// isAnotherKey reports whether an existing object has the ID and label that the new one would get if the module dropped them, but
// provably is another key. Such an object must not be in JournalEntry.Before, where it would hide the new one.
func (l *Library) isAnotherKey(s pkcs11.SessionHandle, o CreatedObject, e *JournalEntry) bool {
	id := o.Names[pkcs11.CKA_ID]
	if e.Identity == nil || len(o.Names[pkcs11.CKA_LABEL]) > 0 || (len(id) > 0 && !bytes.Equal(id, ValueIn(e.Intent.Want, pkcs11.CKA_ID))) {
		return false
	}
	identity, original := l.IdentityOf(s, o.Handle, e.Identity)
	return original || (identity != nil && !bytes.Equal(identity, e.Identity))
}

func (l *Library) SerialOf(slot uint) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.serials[slot]
}

// NoteLogin records which token is in a slot, for the journal.
func (l *Library) NoteLogin(slot uint, serial string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.serials[slot] = serial
	delete(l.unlabeled, slot)
}

// NoteUnlabeled records the objects of a large token that have an ID and no label, such as Java's keys, so that addJournalEntry
// need not read thousands of them. If this is outdated, a wrong ID gets into JournalEntry.Before. That only keeps leftoversOf from
// removing objects that lack their ID and label.
func (l *Library) NoteUnlabeled(slot uint, unlabeled ObjectMap) {
	maps.DeleteFunc(unlabeled, func(_ pkcs11.ObjectHandle, o Object) bool { return len(o.Values[pkcs11.CKA_ID]) == 0 })
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlabeled[slot] = unlabeled
}

func (l *Library) unlabeledIn(slot uint) ObjectMap {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unlabeled[slot]
}

func (o CreatedObject) Class() uint {
	class, _ := Object{Values: o.Names}.Ulong(pkcs11.CKA_CLASS)
	return class
}

// String returns the class, ID and label, in the form that JournalEntry.Before stores.
func (o CreatedObject) String() string {
	return fmt.Sprintf("%d %x %x", o.Class(), o.Names[pkcs11.CKA_ID], o.Names[pkcs11.CKA_LABEL])
}

// Candidates returns the objects with an ID or label that the objects of an entry can have.
func (l *Library) Candidates(s pkcs11.SessionHandle, e *JournalEntry) ([]CreatedObject, error) {
	return l.WithName(s, nil, e.candidateNames()...)
}

// candidateNames returns the IDs and labels that the objects of an entry can have. That includes the empty label, if the module may
// ignore labels.
func (e *JournalEntry) candidateNames() Attributes {
	names := slices.DeleteFunc(Only(e.Intent.Want, pkcs11.CKA_ID, pkcs11.CKA_LABEL), func(a *pkcs11.Attribute) bool { return len(a.Value) == 0 })
	if e.Identity != nil {
		names = append(names, Attr(pkcs11.CKA_LABEL, ""))
	}
	return names
}

// WithName returns the token objects that have one of the IDs or labels, with private and secret keys before public keys. Objects
// in unlabeled are not read again, nor are this worker's temporary objects if their label has found them.
func (l *Library) WithName(s pkcs11.SessionHandle, unlabeled ObjectMap, names ...*pkcs11.Attribute) (list []CreatedObject, err error) {
	seen := map[pkcs11.ObjectHandle]bool{}
	for _, name := range names {
		found, err := l.SearchIf(s, Attributes{Attr(pkcs11.CKA_TOKEN, true), name})
		if err != nil {
			return nil, err
		}

		for _, h := range found {
			var got map[uint][]byte
			var err error
			if o, known := unlabeled[h]; known && len(name.Value) == 0 {
				got = map[uint][]byte{pkcs11.CKA_CLASS: Attr(pkcs11.CKA_CLASS, o.Class).Value, pkcs11.CKA_ID: o.Values[pkcs11.CKA_ID]}
			} else if own := l.temporaryWithLabel(s, h, name); own != nil {
				got = own
			} else {
				got, err = l.NamesOf(s, h)
			}
			if err != nil && !Returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
				return nil, err
			}
			if err == nil && !seen[h] && bytes.Equal(got[name.Type], name.Value) { // compare again, because modules ignore parts of a search template
				seen[h] = true
				list = append(list, CreatedObject{Handle: h, Names: got})
			}
		}
	}

	slices.SortStableFunc(list, func(a, b CreatedObject) int { return cmp.Compare(b.Class(), a.Class()) })
	return list, nil
}

// temporaryWithLabel returns the class, ID and label of h, if it is a live temporary object on the token of s and name is its label.
// Otherwise it returns nil. The keys of all lanes of a test share that label, so each new one would read all the others.
func (l *Library) temporaryWithLabel(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, name *pkcs11.Attribute) map[uint][]byte {
	if name.Type != pkcs11.CKA_LABEL || string(name.Value) != hsm.Temporary {
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for owner, list := range l.temporary {
		i := slices.IndexFunc(list, func(o CreatedObject) bool { return o.Handle == h })
		if i >= 0 && l.slots[owner] == l.slots[s] && bytes.Equal(list[i].Names[pkcs11.CKA_LABEL], name.Value) {
			return list[i].Names
		}
	}
	return nil
}
