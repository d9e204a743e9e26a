// This file has Library.Create, through which the worker creates objects. Modules ignore, refuse and swap attributes, and still
// report success. So create records the call in the journal if a crash could leave an unwanted object (journal.go), offers other
// templates if the first is refused (create_negotiate.go), and reads the result back to correct it (create_readback.go). It also
// remembers how the module has behaved, which saves work in later calls.

package p11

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
	CallGeneratePair = "C_GenerateKeyPair"
	CallUnwrap       = "C_UnwrapKey"
)

// A Creation is a prepared call that creates an object or a key pair, such as C_GenerateKey or C_UnwrapKey. do makes the call with
// the templates that it is given.
type Creation struct {
	call     string
	Template Attributes
	Public   Attributes // template of the public key; for C_UnwrapKey, what that must be like if the module adds one
	Implied  Attributes // attributes that follow from the mechanism or the wrapped key, but that some modules require
	Original Attributes // for C_CopyObject: the attributes that the copy inherits
	do       func(public, template Attributes) (publicKey, object pkcs11.ObjectHandle, err error)

	Identity      []byte    // the public key or check value, if it is known beforehand
	CopyOf        []byte    // for a temporary copy of a key: the CKA_ID of the real key
	OriginalUsage hsm.Usage // and the usages of the real key

	temporary   bool
	anyName     bool // nothing will search for the object by ID or label
	knownToWork bool // the module has created such an object correctly before, so the journal need not expect wrong attributes
}

func (c Creation) Class() uint {
	return NumberIn(slices.Concat(c.Template, c.Implied, c.Original), pkcs11.CKA_CLASS)
}

// A CallKind is a group of calls in which a module is expected to behave alike.
type CallKind struct {
	Call  string
	Class uint
	Token bool
}

func (c Creation) kind() CallKind {
	return CallKind{c.call, c.Class(), !bytes.Equal(ValueIn(c.Template, pkcs11.CKA_TOKEN), []byte{0})}
}

// A Behavior is what a module has done in the calls of one kind so far. It lets create skip journal entries and searches, but
// never the check of the result.
type Behavior struct {
	Known         bool
	stores        bool // the object went to the token
	deviates      bool // it had to be corrected
	addsPublicKey bool // the module created a public key object along with it
}

func (l *Library) BehaviorIn(k CallKind) Behavior {
	if l.WellBehaved {
		return Behavior{Known: true, stores: k.Token}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.behaviors[k]
}

// shape returns a map key that is equal for creations with the same key type, boolean attributes, and lengths of ID and label. A
// module may get only one usage wrong, or only a long label.
func (c Creation) shape() string {
	shape := fmt.Sprint(c.kind())
	for _, a := range c.intent().Want {
		if IsName(a) {
			shape += fmt.Sprint(" ", len(a.Value))
		} else if len(a.Value) == 1 || a.Type == pkcs11.CKA_KEY_TYPE {
			shape += fmt.Sprint(*a)
		}
	}
	return shape
}

func (l *Library) hasCreated(c Creation) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.shapes[c.shape()]
}

// learn records how the module has behaved in a creation that succeeded.
func (l *Library) learn(c Creation, b Behavior) {
	if l.WellBehaved {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	k := c.kind()
	l.shapes[c.shape()] = true
	was := l.behaviors[k]
	l.behaviors[k] = Behavior{true, was.stores || b.stores, was.deviates || b.deviates, was.addsPublicKey || b.addsPublicKey}
}

// AddsPublicKey reports whether the module creates a public key object when a private key is unwrapped to the token. Until that
// has happened once, known is false, and adds is a guess from the unwrapping of session objects.
func (l *Library) AddsPublicKey() (adds, known bool) {
	if b := l.BehaviorIn(CallKind{CallUnwrap, pkcs11.CKO_PRIVATE_KEY, true}); b.Known {
		return b.addsPublicKey, true
	}
	return l.BehaviorIn(CallKind{CallUnwrap, pkcs11.CKO_PRIVATE_KEY, false}).addsPublicKey, false
}

// Create records a creation in the journal, makes the call, reads the result back and corrects it. It returns the object, followed
// by its public key object if there is one. After an error, each new object has been destroyed, or is in the journal. The caller
// holds Worker.Lock for writing.
func (l *Library) Create(s pkcs11.SessionHandle, c Creation) ([]CreatedObject, error) {
	if err := l.checkMayStore(s, c); err != nil {
		return nil, err
	}

	b := l.BehaviorIn(c.kind())
	mayStore := b.stores || !b.Known
	if c.kind().Token {
		if err := hsm.CheckRoom(l.Direct.Folder); err != nil {
			return nil, err
		}
	}

	c = l.nameIfTemporary(s, c, mayStore)
	if l.Profile.Terse && !c.anyName && !isTrue(ValueIn(c.Template, pkcs11.CKA_UNWRAP)) { // the public half of a YubiHSM's wrap key cannot be renamed
		c = c.withShortNames()
	}
	c.knownToWork = l.WellBehaved || (!b.deviates && l.hasCreated(c))

	var e *JournalEntry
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
		if failed == nil || !RefusesTemplate(err) {
			failed = err
		}

		// The next variant is tried after a refused template, or after a wrong object that could be removed.
		left := l.removeWrong(s, c, made)
		callFailed := made == nil && !RefusesTemplate(err)
		if left != nil || callFailed {
			l.Journal.End(e, left == nil && IsPermanent(err)) // a call can fail after it has created the object
			return nil, NotRemoved(failed, left)
		}
	}

	l.Journal.End(e, true)
	return nil, failed
}

// removeWrong destroys the objects of a creation that has failed. A public key that the module has added to an unwrapped key goes
// first: after a crash, the journal finds it only beside its private key.
func (l *Library) removeWrong(s pkcs11.SessionHandle, c Creation, made []CreatedObject) error {
	if c.call != CallUnwrap || c.temporary || len(made) < 2 || l.Profile.Family != "" { // in a family, both halves are one key of the device
		return l.RemoveAll(s, made)
	}

	// Without their names, nothing would show that a handle is used again.
	named := made[0].Names != nil && made[1].Names != nil
	if named && l.Remove(s, made[1]) == nil {
		return l.Remove(s, made[0])
	}
	return l.RemoveAll(s, made) // some modules destroy a public key only with its private key
}

// needsJournal reports whether a crash during a creation could leave an object that the next worker must remove.
func (l *Library) needsJournal(c Creation) bool {
	switch {
	case c.temporary:
		return true
	case !c.knownToWork && c.Identity != nil: // it may get wrong attributes, and can be recognized without its ID
		return true
	}
	return !l.WellBehaved && c.intent().OwnKey() // it may lose the ID by which the node finds it
}

// createWith makes the call with one template, and corrects the result. It returns the new objects even with an error, so that the
// caller can destroy them.
func (l *Library) createWith(s pkcs11.SessionHandle, c Creation, template Attributes) ([]CreatedObject, error) {
	related := l.sideEffectSearch(c)
	before, err := l.SearchIf(s, related)
	if err != nil {
		return nil, err
	}

	publicKey, h, refusal := l.negotiate(s, c, template)
	if refusal != nil && h == 0 {
		return nil, refusal
	}
	if slices.Contains(before, h) { // NSS stores a certificate only once
		return []CreatedObject{{Handle: h, preexisting: true}}, nil
	}
	if c.call == CallUnwrap {
		publicKey, err = l.addedPublicKey(s, c, related, before)
	}

	err = cmp.Or(refusal, err)
	made := []CreatedObject{{Handle: h}}
	wanted := []Intent{l.attainable(c.intent())}
	if publicKey != 0 {
		made = append(made, CreatedObject{Handle: publicKey})
		wanted = append(wanted, l.attainable(c.publicIntent()))
	}

	b := Behavior{addsPublicKey: publicKey != 0}
	for i := len(made) - 1; i >= 0; i-- { // the key comes last, so that a correct key implies a correct pair
		var r readBackResult
		if err == nil {
			r, err = l.correct(s, made[i].Handle, wanted[i])
		}
		b.stores = b.stores || r.stored
		b.deviates = b.deviates || r.differed
		if r.unprotected && c.call == CallUnwrap {
			l.DropsProtection.Store(true)
		}

		made[i].InSession = err == nil && !r.stored
		switch {
		case !c.temporary && publicKey == 0:
		case r.names != nil:
			made[i].Names = r.names
		default:
			made[i].Names, _ = l.NamesOf(s, made[i].Handle) // after a failure, only the handle identifies the object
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
func (l *Library) sideEffectSearch(c Creation) Attributes {
	switch b := l.BehaviorIn(c.kind()); {
	case c.call == CallUnwrap && c.Class() == pkcs11.CKO_PRIVATE_KEY && (b.addsPublicKey || !b.Known):
		return Attributes{Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY)}
	case c.Class() == pkcs11.CKO_CERTIFICATE && !l.Profile.Copies:
		return Only(c.Template, pkcs11.CKA_CLASS, pkcs11.CKA_ISSUER, pkcs11.CKA_SERIAL_NUMBER)
	}
	return nil
}

// SearchIf is like Search, but finds nothing if the template is nil or the module refuses it.
func (l *Library) SearchIf(s pkcs11.SessionHandle, template Attributes) ([]pkcs11.ObjectHandle, error) {
	if template == nil {
		return nil, nil
	}
	found, err := l.Search(s, template)
	if RefusesTemplate(err) {
		return nil, nil
	}
	return found, err
}

// addedPublicKey returns the public key object that the module has created along with an unwrapped key, or 0. before is what the
// search template related found before the call.
func (l *Library) addedPublicKey(s pkcs11.SessionHandle, c Creation, related Attributes, before []pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
	after, err := l.SearchIf(s, related)
	slices.Sort(before)
	for _, h := range after {
		if _, old := slices.BinarySearch(before, h); old {
			continue
		}
		values, err := l.Direct.Attributes(s, h, ReadPublic)
		if err == nil && c.Identity != nil && bytes.Equal(PublicOf(Object{Values: values}), c.Identity) {
			return h, nil
		}
	}
	return 0, err
}

// NotRemoved returns err. If destroying is not nil, it adds that a new object could not be destroyed after this failure.
func NotRemoved(err, destroying error) error {
	if destroying == nil {
		return err
	}
	e := *Failure("", err).(*hsm.Error)
	if e.Code == hsm.NotProved { // the text of that code says that the key was removed
		e.Code = hsm.BadWrapped
	}
	if e.Detail != "" {
		e.Detail += "; "
	}
	e.Detail += fmt.Sprintf("a new object could not be removed, so check the token with the HSM's tools (%v)", Failure("", destroying))
	return &e
}

// ImportsAsAsked reports whether C_UnwrapKey and C_CreateObject have so far created exactly what was asked for: no object needed a
// correction, came with a public key, or went to the token instead of the session.
func (l *Library) ImportsAsAsked() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if kind.Call != CallUnwrap && kind.Call != callCreate {
			continue
		}
		storedSessionObject := b.stores && !kind.Token
		if b.deviates || b.addsPublicKey || storedSessionObject {
			return false
		}
	}
	return true
}

// HasDeviated reports whether any new object had to be corrected.
func (l *Library) HasDeviated() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.behaviors {
		if b.deviates {
			return true
		}
	}
	return false
}

// checkMayStore refuses the creation of a token object in a session that is to store nothing.
func (l *Library) checkMayStore(s pkcs11.SessionHandle, c Creation) error {
	if _, only := l.SessionOnly.Load(s); only && c.kind().Token {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it does this only with objects on the token"}
	}
	return nil
}

// StoresSessionObjects reports whether the module is known to put objects on the token that were meant for a session.
func (l *Library) StoresSessionObjects() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if b.stores && !kind.Token {
			return true
		}
	}
	return l.Profile.Terse
}
