// This file makes sure that temporary objects do not stay on a token. Session objects need not end with their session: OpenSC
// stores every key pair on the card, whatever CKA_TOKEN says, and other tokens have no session objects at all. So each temporary
// object gets a reserved label and a unique ID, and is destroyed before its session is closed. The journal (journal.go) lets the
// next login remove what a killed process has left.

package p11

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A CreatedObject is the handle of a new object, with the class, ID and label that it had at first (names). Handles are reused,
// and these show whether the handle still refers to that object.
type CreatedObject struct {
	Handle        pkcs11.ObjectHandle
	Names         map[uint][]byte
	entry         *JournalEntry
	InSession     bool // it was read back as a session object
	preexisting   bool // the module has returned an object that existed before, which must not be destroyed
	AddedByModule bool // a public key that the module has added to an unwrapped key; it is destroyed with that
}

// TemporaryLabel, in a template without an ID, marks an object as temporary even if it is created on the token.
var TemporaryLabel = Attr(pkcs11.CKA_LABEL, hsm.Temporary)

// temporaryID returns a new ID for a temporary object. It is unique, because OpenSC refuses a second key with the same ID. If the
// object will be in a journal on disk, the ID includes the minute of its creation, so that other nodes with the same token leave
// it alone.
func (l *Library) temporaryID(journaled bool) []byte {
	if journaled && l.Journal.IsPersistent() {
		return []byte(hsm.Temporary + "/" + strconv.FormatInt(time.Now().Unix()/60, 36) + "." + rand.Text()[:7])
	}
	return []byte(hsm.Temporary + "/" + rand.Text()[:12])
}

// CreatedAt returns the time in a temporary ID, if it has one.
func CreatedAt(id []byte) (time.Time, bool) {
	text, _, dated := strings.Cut(strings.TrimPrefix(string(id), hsm.Temporary+"/"), ".")
	minute, err := strconv.ParseInt(text, 36, 32)
	return time.Unix(60*minute, 0), dated && err == nil
}

// IsTemporaryID reports whether an ID is that of a temporary object. It also accepts the one ID that older versions gave to all of
// them.
func IsTemporaryID(id []byte) bool {
	prefix, _, _ := bytes.Cut(id, []byte("/"))
	return string(prefix) == hsm.Temporary
}

// RehearsalID returns a temporary ID for token objects that are created as for a real key. From then on, the session's objects
// with such an ID are destroyed when it ends.
func (l *Library) RehearsalID(s pkcs11.SessionHandle) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rehearsals[s] = true
	return l.temporaryID(true)
}

// nameIfTemporary decides whether a creation is temporary, and gives it the temporary ID and label unless it has them. The session
// objects of a well-behaved module need neither.
func (l *Library) nameIfTemporary(s pkcs11.SessionHandle, c Creation, journaled bool) Creation {
	c.Template = l.visibleToLogin(c.Template)
	c.Public = l.visibleToLogin(c.Public)
	want := c.intent().Want
	token := c.kind().Token
	switch id := ValueIn(want, pkcs11.CKA_ID); {
	case !token && l.WellBehaved:
		c.anyName = true
	case !token, len(id) == 0 && string(ValueIn(want, pkcs11.CKA_LABEL)) == hsm.Temporary:
		names := Attributes{Attr(pkcs11.CKA_ID, l.temporaryID(journaled)), TemporaryLabel}
		c.temporary = true
		c.anyName = true
		c.Template = With(c.Template, names...)
		c.Public = With(c.Public, names...)
	case IsTemporaryID(id):
		l.mu.Lock()
		defer l.mu.Unlock()
		c.temporary = l.rehearsals[s]
	}

	return c
}

// recordCreated completes a successful creation. For a permanent object it deletes the journal entry. A temporary one is
// remembered with its entry, until it is destroyed.
func (l *Library) recordCreated(s pkcs11.SessionHandle, c Creation, made []CreatedObject, e *JournalEntry) {
	if !c.temporary {
		l.Journal.End(e, true)
		for _, o := range made {
			l.NoteWrite(s, o.Handle)
		}
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for i, o := range made {
		o.entry = e
		o.AddedByModule = i > 0 && c.call == CallUnwrap
		l.temporary[s] = append(l.temporary[s], o)
	}
}

// nameAttributes are the attributes that show whether a handle still refers to an object.
var nameAttributes = []uint{pkcs11.CKA_CLASS, pkcs11.CKA_ID, pkcs11.CKA_LABEL}

// NamesOf reads the class, ID and label of an object.
func (l *Library) NamesOf(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (map[uint][]byte, error) {
	names, err := l.Direct.Attributes(s, h, nameAttributes)
	return names, InCall("C_GetAttributeValue", err)
}

// Exists reports whether a handle still refers to the object. Handles are reused, and another program may have removed it.
func (l *Library) Exists(s pkcs11.SessionHandle, o CreatedObject) (bool, error) {
	names, err := l.NamesOf(s, o.Handle)
	if Returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
		return false, nil
	}
	return err == nil && maps.EqualFunc(names, o.Names, bytes.Equal), err
}

// Remove destroys an object unless it is gone. If its ID and label are known, it verifies that the object is gone afterwards.
func (l *Library) Remove(s pkcs11.SessionHandle, o CreatedObject) error {
	if o.preexisting {
		return nil
	}

	if o.Names != nil {
		if there, err := l.Exists(s, o); !there {
			return err
		}
	}

	return l.DestroyAndCheck(s, o)
}

// DestroyAndCheck is remove for an object that is known to exist.
func (l *Library) DestroyAndCheck(s pkcs11.SessionHandle, o CreatedObject) error {
	if err := l.destroyObject(s, o); err != nil || o.Names == nil {
		return InCall("C_DestroyObject", err)
	}
	if there, _ := l.Exists(s, o); there { // any error counts as gone: modules use many different ones for that
		return &hsm.Error{Code: hsm.Device, Detail: "the module reports an object as destroyed, and still has it"}
	}
	return nil
}

// RemoveAll destroys the objects that create has returned, and returns the first failure. Private keys must come before their
// public keys, which some modules destroy only together with them.
func (l *Library) RemoveAll(s pkcs11.SessionHandle, made []CreatedObject) (err error) {
	for _, o := range made {
		if slices.ContainsFunc(l.TemporaryIn(s), func(own CreatedObject) bool { return own.Handle == o.Handle }) {
			err = cmp.Or(err, l.DestroyObject(s, o.Handle))
		} else {
			err = cmp.Or(err, l.Remove(s, o))
		}
	}
	return err
}

// DestroyObject destroys an object. A temporary one stays on record, and in the journal, until it is certainly gone.
func (l *Library) DestroyObject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	own := l.TemporaryIn(s)
	i := slices.IndexFunc(own, func(o CreatedObject) bool { return o.Handle == h })
	if i < 0 {
		if err := l.protectCardCertificate(s, h); err != nil {
			return err
		}
		return l.Remove(s, CreatedObject{Handle: h})
	}

	if err := l.Remove(s, own[i]); err != nil {
		return err
	}

	l.ForgetTemporary(s, own[i])
	if i+1 < len(own) && own[i+1].AddedByModule {
		return l.DestroyObject(s, own[i+1].Handle)
	}
	return nil
}

// ForgetTemporary removes a destroyed object from the record of its session. The last object of a journal entry ends that.
func (l *Library) ForgetTemporary(s pkcs11.SessionHandle, gone CreatedObject) {
	own := l.TemporaryIn(s)
	if i := slices.IndexFunc(own, func(o CreatedObject) bool { return o.Handle == gone.Handle }); i >= 0 {
		own = slices.Delete(own, i, i+1)
	}
	l.mu.Lock()
	l.temporary[s] = own
	l.mu.Unlock()

	if !slices.ContainsFunc(own, func(o CreatedObject) bool { return o.entry == gone.entry }) {
		l.Journal.End(gone.entry, true)
	}
}

// TemporaryIn returns the temporary objects of a session.
func (l *Library) TemporaryIn(s pkcs11.SessionHandle) []CreatedObject {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.temporary[s])
}

// IsLiveTemporary reports whether an ID and label are those of a temporary object in an open session of this worker.
func (l *Library) IsLiveTemporary(names map[uint][]byte) bool {
	if !IsTemporaryID(names[pkcs11.CKA_ID]) && string(names[pkcs11.CKA_LABEL]) != hsm.Temporary {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, list := range l.temporary {
		if slices.ContainsFunc(list, func(o CreatedObject) bool { return sameNames(o.Names, names) }) {
			return true
		}
	}
	return false
}

// DestroyTemporary destroys the temporary objects of a session, and returns the first failure. The caller holds Worker.Lock.
func (l *Library) DestroyTemporary(s pkcs11.SessionHandle) error {
	return l.RemoveAll(s, l.TemporaryIn(s))
}

// CloseSession destroys the temporary objects of a session, and closes it, or returns it to its set (session_logins.go).
func (l *Library) CloseSession(s pkcs11.SessionHandle) error {
	if err := l.DestroyTemporary(s); err != nil {
		fmt.Fprintln(os.Stderr, LeftBehind(err)) // the daemon logs it
	}

	for _, o := range l.TemporaryIn(s) {
		l.Journal.End(o.entry, false)
	}

	l.testSessions.Delete(s)
	l.mu.Lock()
	delete(l.temporary, s)
	delete(l.rehearsals, s)
	delete(l.slots, s)
	l.mu.Unlock()

	if l.SessionLogins.takeBack(s) {
		return nil
	}
	defer l.lockSessions()()
	return l.Ctx.CloseSession(s)
}

// LeftBehind returns the message for temporary objects that could not be destroyed, with what to do.
func LeftBehind(err error) string {
	return fmt.Sprintf("temporary keys could not be destroyed (%s). Let the token's user destroy objects, "+
		"or remove those with the label %q with the HSM's tools", NoteOf(err), hsm.Temporary)
}
