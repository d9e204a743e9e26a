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

// Session objects need not end with their session: OpenSC stores every key pair on the card, whatever CKA_TOKEN says, and other
// tokens have no session objects at all. So each temporary object gets a name, and is destroyed before its session is closed. The
// journal lets the next login remove what a killed process has left.

// A createdObject object is a handle with the names that it had at first. They show whether the handle still means that object.
type createdObject struct {
	handle        pkcs11.ObjectHandle
	names         map[uint][]byte
	entry         *journalEntry
	preexisting   bool // it was there before, and stays
	addedByModule bool // the module has added it to a key, with which it goes
}

// temporaryLabel, in a template without an ID, marks an object as temporary even if it is created on the token.
var temporaryLabel = attr(pkcs11.CKA_LABEL, hsm.Temporary)

// temporaryID is unique, because OpenSC refuses a second key with the same ID. If a journal accounts for the object, the ID has the
// minute of its creation, so that other nodes with the same token leave it alone.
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

// isTemporaryID also accepts the ID that older programs gave to all such objects.
func isTemporaryID(id []byte) bool {
	prefix, _, _ := bytes.Cut(id, []byte("/"))
	return string(prefix) == hsm.Temporary
}

// rehearsalID returns an ID with which the session creates token objects as for a real key, but for as long as it lasts.
func (l *library) rehearsalID(s pkcs11.SessionHandle) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rehearsals[s] = true
	return l.temporaryID(true)
}

// nameIfTemporary decides whether a creation is temporary, and then gives it names.
func (l *library) nameIfTemporary(s pkcs11.SessionHandle, c creation, journaled bool) creation {
	c.template, c.public = l.visibleToLogin(c.template), l.visibleToLogin(c.public)
	want, token := c.intent().Want, c.kind().token
	switch id := valueIn(want, pkcs11.CKA_ID); {
	case !token && l.wellBehaved:
		c.anyName = true
	case !token, len(id) == 0 && string(valueIn(want, pkcs11.CKA_LABEL)) == hsm.Temporary:
		names := attributes{attr(pkcs11.CKA_ID, l.temporaryID(journaled)), temporaryLabel}
		c.temporary, c.anyName, c.template, c.public = true, true, with(c.template, names...), with(c.public, names...)
	case isTemporaryID(id):
		l.mu.Lock()
		defer l.mu.Unlock()
		c.temporary = l.rehearsals[s]
	}
	return c
}

// recordCreated ends the journal's entry for a lasting object, and remembers a temporary one.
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
		o.entry, o.addedByModule = e, i > 0 && c.call == callUnwrap
		l.temporary[s] = append(l.temporary[s], o)
	}
}

func (l *library) namesOf(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (map[uint][]byte, error) {
	names, err := l.direct.attributes(s, h, []uint{pkcs11.CKA_CLASS, pkcs11.CKA_ID, pkcs11.CKA_LABEL})
	return names, inCall("C_GetAttributeValue", err)
}

// exists reports whether the handle still means the object. Handles are reused, and another program may have removed it.
func (l *library) exists(s pkcs11.SessionHandle, o createdObject) (bool, error) {
	names, err := l.namesOf(s, o.handle)
	if returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
		return false, nil
	}
	return err == nil && maps.EqualFunc(names, o.names, bytes.Equal), err
}

// remove destroys an object unless it is gone, and verifies that.
func (l *library) remove(s pkcs11.SessionHandle, o createdObject) error {
	if o.preexisting {
		return nil
	}
	if o.names != nil {
		if there, err := l.exists(s, o); !there {
			return err
		}
	}
	if err := l.destroyObject(s, o); err != nil || o.names == nil {
		return inCall("C_DestroyObject", err)
	}
	if there, _ := l.exists(s, o); there { // modules have many errors for a handle that is gone
		return &hsm.Error{Code: hsm.Device, Detail: "the module reports an object as destroyed, and still has it"}
	}
	return nil
}

// removeAll destroys what create has returned, and returns the error of an object that stays. Keys must come before their public halves,
// which some modules destroy only with them.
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

// DestroyObject remembers a temporary object until it is certainly gone.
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
	e := own[i].entry
	own = slices.Delete(own, i, i+1)
	l.mu.Lock()
	l.temporary[s] = own
	l.mu.Unlock()
	if i < len(own) && own[i].addedByModule {
		return l.DestroyObject(s, own[i].handle)
	}
	if !slices.ContainsFunc(own, func(o createdObject) bool { return o.entry == e }) {
		l.journal.end(e, true)
	}
	return nil
}

func (l *library) temporaryIn(s pkcs11.SessionHandle) []createdObject {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.temporary[s])
}

// isLiveTemporary reports whether an object with these names is a temporary one of an open session.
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

// destroyTemporary destroys the temporary objects of a session, and returns the error of one that stays. The caller holds the lock.
func (l *library) destroyTemporary(s pkcs11.SessionHandle) error {
	return l.removeAll(s, l.temporaryIn(s))
}

// CloseSession discards the temporary objects of the session first.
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

// leftBehind says that temporary objects could not be destroyed, and what to do.
func leftBehind(err error) string {
	return fmt.Sprintf("temporary keys could not be destroyed (%s). Let the token's user destroy objects, "+
		"or remove those with the label %q with the HSM's tools", noteOf(err), hsm.Temporary)
}
