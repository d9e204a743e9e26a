// This file makes sure that temporary objects do not stay on a token. Session objects need not end with their session: OpenSC
// stores every key pair on the card, whatever CKA_TOKEN says, and other tokens have no session objects at all. So each temporary
// object gets a reserved label and a unique ID, and is destroyed before its session is closed. The journal (journal.go) lets the
// next login remove what a killed process has left.

package worker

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

// A createdObject is the handle of a new object, with the class, ID and label that it had at first (names). Handles are reused,
// and these show whether the handle still refers to that object.
type createdObject struct {
	handle        pkcs11.ObjectHandle
	names         map[uint][]byte
	entry         *journalEntry
	inSession     bool // it was read back as a session object
	preexisting   bool // the module has returned an object that existed before, which must not be destroyed
	addedByModule bool // a public key that the module has added to an unwrapped key; it is destroyed with that
}

// temporaryLabel, in a template without an ID, marks an object as temporary even if it is created on the token.
var temporaryLabel = attr(pkcs11.CKA_LABEL, hsm.Temporary)

// temporaryID returns a new ID for a temporary object. It is unique, because OpenSC refuses a second key with the same ID. If the
// object will be in a journal on disk, the ID includes the minute of its creation, so that other nodes with the same token leave
// it alone.
func (l *library) temporaryID(journaled bool) []byte {
	if journaled && l.journal.isPersistent() {
		return []byte(hsm.Temporary + "/" + strconv.FormatInt(time.Now().Unix()/60, 36) + "." + rand.Text()[:7])
	}
	return []byte(hsm.Temporary + "/" + rand.Text()[:12])
}

// createdAt returns the time in a temporary ID, if it has one.
func createdAt(id []byte) (time.Time, bool) {
	text, _, dated := strings.Cut(strings.TrimPrefix(string(id), hsm.Temporary+"/"), ".")
	minute, err := strconv.ParseInt(text, 36, 32)
	return time.Unix(60*minute, 0), dated && err == nil
}

// isTemporaryID reports whether an ID is that of a temporary object. It also accepts the one ID that older versions gave to all of
// them.
func isTemporaryID(id []byte) bool {
	prefix, _, _ := bytes.Cut(id, []byte("/"))
	return string(prefix) == hsm.Temporary
}

// rehearsalID returns a temporary ID for token objects that are created as for a real key. From then on, the session's objects
// with such an ID are destroyed when it ends.
func (l *library) rehearsalID(s pkcs11.SessionHandle) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rehearsals[s] = true
	return l.temporaryID(true)
}

// nameIfTemporary decides whether a creation is temporary, and gives it the temporary ID and label unless it has them. The session
// objects of a well-behaved module need neither.
func (l *library) nameIfTemporary(s pkcs11.SessionHandle, c creation, journaled bool) creation {
	c.template = l.visibleToLogin(c.template)
	c.public = l.visibleToLogin(c.public)
	want := c.intent().Want
	token := c.kind().token
	switch id := valueIn(want, pkcs11.CKA_ID); {
	case !token && l.wellBehaved:
		c.anyName = true
	case !token, len(id) == 0 && string(valueIn(want, pkcs11.CKA_LABEL)) == hsm.Temporary:
		names := attributes{attr(pkcs11.CKA_ID, l.temporaryID(journaled)), temporaryLabel}
		c.temporary = true
		c.anyName = true
		c.template = with(c.template, names...)
		c.public = with(c.public, names...)
	case isTemporaryID(id):
		l.mu.Lock()
		defer l.mu.Unlock()
		c.temporary = l.rehearsals[s]
	}

	return c
}

// recordCreated completes a successful creation. For a permanent object it deletes the journal entry. A temporary one is
// remembered with its entry, until it is destroyed.
func (l *library) recordCreated(s pkcs11.SessionHandle, c creation, made []createdObject, e *journalEntry) {
	if !c.temporary {
		l.journal.end(e, true)
		for _, o := range made {
			l.noteWrite(s, o.handle)
		}
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for i, o := range made {
		o.entry = e
		o.addedByModule = i > 0 && c.call == callUnwrap
		l.temporary[s] = append(l.temporary[s], o)
	}
}

// nameAttributes are the attributes that show whether a handle still refers to an object.
var nameAttributes = []uint{pkcs11.CKA_CLASS, pkcs11.CKA_ID, pkcs11.CKA_LABEL}

// namesOf reads the class, ID and label of an object.
func (l *library) namesOf(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (map[uint][]byte, error) {
	names, err := l.direct.attributes(s, h, nameAttributes)
	return names, inCall("C_GetAttributeValue", err)
}

// exists reports whether a handle still refers to the object. Handles are reused, and another program may have removed it.
func (l *library) exists(s pkcs11.SessionHandle, o createdObject) (bool, error) {
	names, err := l.namesOf(s, o.handle)
	if returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
		return false, nil
	}
	return err == nil && maps.EqualFunc(names, o.names, bytes.Equal), err
}

// remove destroys an object unless it is gone. If its ID and label are known, it verifies that the object is gone afterwards.
func (l *library) remove(s pkcs11.SessionHandle, o createdObject) error {
	if o.preexisting {
		return nil
	}

	if o.names != nil {
		if there, err := l.exists(s, o); !there {
			return err
		}
	}

	return l.destroyAndCheck(s, o)
}

// destroyAndCheck is remove for an object that is known to exist.
func (l *library) destroyAndCheck(s pkcs11.SessionHandle, o createdObject) error {
	if err := l.destroyObject(s, o); err != nil || o.names == nil {
		return inCall("C_DestroyObject", err)
	}
	if there, _ := l.exists(s, o); there { // any error counts as gone: modules use many different ones for that
		return &hsm.Error{Code: hsm.Device, Detail: "the module reports an object as destroyed, and still has it"}
	}
	return nil
}

// removeAll destroys the objects that create has returned, and returns the first failure. Private keys must come before their
// public keys, which some modules destroy only together with them.
func (l *library) removeAll(s pkcs11.SessionHandle, made []createdObject) (err error) {
	for _, o := range made {
		if slices.ContainsFunc(l.temporaryIn(s), func(own createdObject) bool { return own.handle == o.handle }) {
			err = cmp.Or(err, l.DestroyObject(s, o.handle))
		} else {
			err = cmp.Or(err, l.remove(s, o))
		}
	}
	return err
}

// DestroyObject destroys an object. A temporary one stays on record, and in the journal, until it is certainly gone.
func (l *library) DestroyObject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	own := l.temporaryIn(s)
	i := slices.IndexFunc(own, func(o createdObject) bool { return o.handle == h })
	if i < 0 {
		if err := l.protectCardCertificate(s, h); err != nil {
			return err
		}
		return l.remove(s, createdObject{handle: h})
	}

	if err := l.remove(s, own[i]); err != nil {
		return err
	}

	l.forgetTemporary(s, own[i])
	if i+1 < len(own) && own[i+1].addedByModule {
		return l.DestroyObject(s, own[i+1].handle)
	}
	return nil
}

// forgetTemporary removes a destroyed object from the record of its session. The last object of a journal entry ends that.
func (l *library) forgetTemporary(s pkcs11.SessionHandle, gone createdObject) {
	own := l.temporaryIn(s)
	if i := slices.IndexFunc(own, func(o createdObject) bool { return o.handle == gone.handle }); i >= 0 {
		own = slices.Delete(own, i, i+1)
	}
	l.mu.Lock()
	l.temporary[s] = own
	l.mu.Unlock()

	if !slices.ContainsFunc(own, func(o createdObject) bool { return o.entry == gone.entry }) {
		l.journal.end(gone.entry, true)
	}
}

// temporaryIn returns the temporary objects of a session.
func (l *library) temporaryIn(s pkcs11.SessionHandle) []createdObject {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.temporary[s])
}

// isLiveTemporary reports whether an ID and label are those of a temporary object in an open session of this worker.
func (l *library) isLiveTemporary(names map[uint][]byte) bool {
	if !isTemporaryID(names[pkcs11.CKA_ID]) && string(names[pkcs11.CKA_LABEL]) != hsm.Temporary {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, list := range l.temporary {
		if slices.ContainsFunc(list, func(o createdObject) bool { return sameNames(o.names, names) }) {
			return true
		}
	}
	return false
}

// destroyTemporary destroys the temporary objects of a session, and returns the first failure. The caller holds worker.lock.
func (l *library) destroyTemporary(s pkcs11.SessionHandle) error {
	return l.removeAll(s, l.temporaryIn(s))
}

// CloseSession destroys the temporary objects of a session, and closes it, or returns it to its set (session_logins.go).
func (l *library) CloseSession(s pkcs11.SessionHandle) error {
	if err := l.destroyTemporary(s); err != nil {
		fmt.Fprintln(os.Stderr, leftBehind(err)) // the daemon logs it
	}

	for _, o := range l.temporaryIn(s) {
		l.journal.end(o.entry, false)
	}

	l.testSessions.Delete(s)
	l.mu.Lock()
	delete(l.temporary, s)
	delete(l.rehearsals, s)
	delete(l.slots, s)
	l.mu.Unlock()

	if l.sessionLogins.takeBack(s) {
		return nil
	}
	defer l.lockSessions()()
	return l.Ctx.CloseSession(s)
}

// leftBehind returns the message for temporary objects that could not be destroyed, with what to do.
func leftBehind(err error) string {
	return fmt.Sprintf("temporary keys could not be destroyed (%s). Let the token's user destroy objects, "+
		"or remove those with the label %q with the HSM's tools", noteOf(err), hsm.Temporary)
}
