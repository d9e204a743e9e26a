// This file has library.create, through which the worker creates objects. Modules ignore, refuse and swap attributes, and still
// report success. So create records the call in the journal if a crash could leave an unwanted object (journal.go), offers other
// templates if the first is refused (create_negotiate.go), and reads the result back to correct it (create_readback.go). It also
// remembers how the module has behaved, which saves work in later calls.

package worker

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

const (
	callCreate       = "C_CreateObject"
	callGeneratePair = "C_GenerateKeyPair"
	callUnwrap       = "C_UnwrapKey"
)

// A creation is a prepared call that creates an object or a key pair, such as C_GenerateKey or C_UnwrapKey. do makes the call with
// the templates that it is given.
type creation struct {
	call     string
	template attributes
	public   attributes // template of the public key; for C_UnwrapKey, what that must be like if the module adds one
	implied  attributes // attributes that follow from the mechanism or the wrapped key, but that some modules require
	original attributes // for C_CopyObject: the attributes that the copy inherits
	do       func(public, template attributes) (publicKey, object pkcs11.ObjectHandle, err error)

	identity      []byte    // the public key or check value, if it is known beforehand
	copyOf        []byte    // for a temporary copy of a key: the CKA_ID of the real key
	originalUsage hsm.Usage // and the usages of the real key

	temporary   bool
	anyName     bool // nothing will search for the object by ID or label
	knownToWork bool // the module has created such an object correctly before, so the journal need not expect wrong attributes
}

func (c creation) class() uint {
	return numberIn(slices.Concat(c.template, c.implied, c.original), pkcs11.CKA_CLASS)
}

// A callKind is a group of calls in which a module is expected to behave alike.
type callKind struct {
	call  string
	class uint
	token bool
}

func (c creation) kind() callKind {
	return callKind{c.call, c.class(), !bytes.Equal(valueIn(c.template, pkcs11.CKA_TOKEN), []byte{0})}
}

// A behavior is what a module has done in the calls of one kind so far. It lets create skip journal entries and searches, but
// never the check of the result.
type behavior struct {
	known         bool
	stores        bool // the object went to the token
	deviates      bool // it had to be corrected
	addsPublicKey bool // the module created a public key object along with it
}

func (l *library) behaviorIn(k callKind) behavior {
	if l.wellBehaved {
		return behavior{known: true, stores: k.token}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.behaviors[k]
}

// shape returns a map key that is equal for creations with the same key type, boolean attributes, and lengths of ID and label. A
// module may get only one usage wrong, or only a long label.
func (c creation) shape() string {
	shape := fmt.Sprint(c.kind())
	for _, a := range c.intent().Want {
		if isName(a) {
			shape += fmt.Sprint(" ", len(a.Value))
		} else if len(a.Value) == 1 || a.Type == pkcs11.CKA_KEY_TYPE {
			shape += fmt.Sprint(*a)
		}
	}
	return shape
}

func (l *library) hasCreated(c creation) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.shapes[c.shape()]
}

// learn records how the module has behaved in a creation that succeeded.
func (l *library) learn(c creation, b behavior) {
	if l.wellBehaved {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	k := c.kind()
	l.shapes[c.shape()] = true
	was := l.behaviors[k]
	l.behaviors[k] = behavior{true, was.stores || b.stores, was.deviates || b.deviates, was.addsPublicKey || b.addsPublicKey}
}

// addsPublicKey reports whether the module creates a public key object when a private key is unwrapped to the token. Until that
// has happened once, known is false, and adds is a guess from the unwrapping of session objects.
func (l *library) addsPublicKey() (adds, known bool) {
	if b := l.behaviorIn(callKind{callUnwrap, pkcs11.CKO_PRIVATE_KEY, true}); b.known {
		return b.addsPublicKey, true
	}
	return l.behaviorIn(callKind{callUnwrap, pkcs11.CKO_PRIVATE_KEY, false}).addsPublicKey, false
}

// create records a creation in the journal, makes the call, reads the result back and corrects it. It returns the object, followed
// by its public key object if there is one. After an error, each new object has been destroyed, or is in the journal. The caller
// holds worker.lock for writing.
func (l *library) create(s pkcs11.SessionHandle, c creation) ([]createdObject, error) {
	if err := l.checkMayStore(s, c); err != nil {
		return nil, err
	}

	b := l.behaviorIn(c.kind())
	mayStore := b.stores || !b.known
	if c.kind().token {
		if err := hsm.CheckRoom(l.direct.folder); err != nil {
			return nil, err
		}
	}

	c = l.nameIfTemporary(s, c, mayStore)
	if l.profile.Terse && !c.anyName && !isTrue(valueIn(c.template, pkcs11.CKA_UNWRAP)) { // the public half of a YubiHSM's wrap key cannot be renamed
		c = c.withShortNames()
	}
	c.knownToWork = l.wellBehaved || (!b.deviates && l.hasCreated(c))

	var e *journalEntry
	if mayStore && l.needsJournal(c) {
		var err error
		if e, err = l.addJournalEntry(s, c); err != nil {
			return nil, err
		}
	}

	var failed error
	for _, template := range c.templateVariants() {
		made, err := l.createWith(s, c, template)
		if err == nil {
			l.recordCreated(s, c, made, e)
			return made, nil
		}
		if failed == nil || !refusesTemplate(err) {
			failed = err
		}

		// The next variant is tried after a refused template, or after a wrong object that could be removed.
		left := l.removeAll(s, made)
		callFailed := made == nil && !refusesTemplate(err)
		if left != nil || callFailed {
			l.journal.end(e, left == nil && isPermanent(err)) // a call can fail after it has created the object
			return nil, notRemoved(failed, left)
		}
	}

	l.journal.end(e, true)
	return nil, failed
}

// needsJournal reports whether a crash during a creation could leave an object that the next worker must remove.
func (l *library) needsJournal(c creation) bool {
	switch {
	case c.temporary:
		return true
	case !c.knownToWork && c.identity != nil: // it may get wrong attributes, and can be recognized without its ID
		return true
	}
	return !l.wellBehaved && c.intent().ownKey() // it may lose the ID by which the node finds it
}

// createWith makes the call with one template, and corrects the result. It returns the new objects even with an error, so that the
// caller can destroy them.
func (l *library) createWith(s pkcs11.SessionHandle, c creation, template attributes) ([]createdObject, error) {
	related := l.sideEffectSearch(c)
	before, err := l.searchIf(s, related)
	if err != nil {
		return nil, err
	}

	publicKey, h, refusal := l.negotiate(s, c, template)
	if refusal != nil && h == 0 {
		return nil, refusal
	}
	if slices.Contains(before, h) { // NSS stores a certificate only once
		return []createdObject{{handle: h, preexisting: true}}, nil
	}
	if c.call == callUnwrap {
		publicKey, err = l.addedPublicKey(s, c, related, before)
	}

	err = cmp.Or(refusal, err)
	made := []createdObject{{handle: h}}
	wanted := []intent{l.attainable(c.intent())}
	if publicKey != 0 {
		made = append(made, createdObject{handle: publicKey})
		wanted = append(wanted, l.attainable(c.publicIntent()))
	}

	b := behavior{addsPublicKey: publicKey != 0}
	for i := len(made) - 1; i >= 0; i-- { // the key comes last, so that a correct key implies a correct pair
		var r readBackResult
		if err == nil {
			r, err = l.correct(s, made[i].handle, wanted[i])
		}
		b.stores = b.stores || r.stored
		b.deviates = b.deviates || r.differed
		if r.unprotected && c.call == callUnwrap {
			l.dropsProtection.Store(true)
		}

		made[i].inSession = err == nil && !r.stored
		switch {
		case !c.temporary && publicKey == 0:
		case r.names != nil:
			made[i].names = r.names
		default:
			made[i].names, _ = l.namesOf(s, made[i].handle) // after a failure, only the handle identifies the object
		}
	}
	if err != nil {
		return made, err
	}
	l.learn(c, b)
	return made, nil
}

// sideEffectSearch returns a template that finds the objects which a call may add without being asked, or return instead of a new
// one. It is nil if there are none.
func (l *library) sideEffectSearch(c creation) attributes {
	switch b := l.behaviorIn(c.kind()); {
	case c.call == callUnwrap && c.class() == pkcs11.CKO_PRIVATE_KEY && (b.addsPublicKey || !b.known):
		return attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY)}
	case c.class() == pkcs11.CKO_CERTIFICATE && !l.profile.Copies:
		return only(c.template, pkcs11.CKA_CLASS, pkcs11.CKA_ISSUER, pkcs11.CKA_SERIAL_NUMBER)
	}
	return nil
}

// searchIf is like search, but finds nothing if the template is nil or the module refuses it.
func (l *library) searchIf(s pkcs11.SessionHandle, template attributes) ([]pkcs11.ObjectHandle, error) {
	if template == nil {
		return nil, nil
	}
	found, err := l.search(s, template)
	if refusesTemplate(err) {
		return nil, nil
	}
	return found, err
}

// addedPublicKey returns the public key object that the module has created along with an unwrapped key, or 0. before is what the
// search template related found before the call.
func (l *library) addedPublicKey(s pkcs11.SessionHandle, c creation, related attributes, before []pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
	after, err := l.searchIf(s, related)
	slices.Sort(before)
	for _, h := range after {
		if _, old := slices.BinarySearch(before, h); old {
			continue
		}
		values, err := l.direct.attributes(s, h, readPublic)
		if err == nil && c.identity != nil && bytes.Equal(publicOf(object{values: values}), c.identity) {
			return h, nil
		}
	}
	return 0, err
}

// notRemoved returns err. If destroying is not nil, it adds that a new object could not be destroyed after this failure.
func notRemoved(err, destroying error) error {
	if destroying == nil {
		return err
	}
	e := *failure("", err).(*hsm.Error)
	if e.Code == hsm.NotProved { // the text of that code says that the key was removed
		e.Code = hsm.BadWrapped
	}
	if e.Detail != "" {
		e.Detail += "; "
	}
	e.Detail += fmt.Sprintf("a new object could not be removed, so check the token with the HSM's tools (%v)", failure("", destroying))
	return &e
}
