// This file has the type library, the worker's wrapper around the PKCS#11 binding. Its methods override those of pkcs11.Ctx that
// create, change and destroy objects or open sessions, to make up for modules that deviate from the standard. The helpers for the
// return values of modules are here too.

package worker

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A library is a PKCS#11 module whose new objects are as their templates say, and which leaves no temporary object on its tokens.
// All calls that create objects go through create. Use the embedded Ctx to call the module without all that.
type library struct {
	*pkcs11.Ctx
	*libraryState
	direct      *cryptoki
	profile     hsm.Profile
	wellBehaved bool // the module is known to keep IDs and labels, and to remove session objects itself

	identityOf func(pkcs11.SessionHandle, pkcs11.ObjectHandle, []byte) ([]byte, bool) // worker.identityOf
	noteWrite  func(pkcs11.SessionHandle, pkcs11.ObjectHandle)                        // worker.noteWrite

	officer    bool // the security officer is logged in, who can create only public objects
	unverified bool // new objects are checked only for CKA_TOKEN, ID and label; see withoutChecks
}

// libraryState is what a library has created, and what it has learned from that. All copies of a library share it.
type libraryState struct {
	journal *journal

	// dropsProtection is set once the module has unwrapped a key with less protection than its template has. Every import begins
	// with a session object, so this is known before a key would reach the token.
	dropsProtection atomic.Bool

	sessionsLock sync.Mutex // serializes opening and closing sessions; see lockSessions

	// mostFound is the size of the largest result of a search, or negative if the module has refused to return that many at once.
	mostFound atomic.Int64

	cards sync.Map // *smartCard by slot

	testSessions sync.Map // the set of sessions in which self-tests run
	omitted      sync.Map // a set of omittedAttribute

	transferSessions sync.Map // the set of sessions of exports and imports; see temporary_late.go

	sessionLogins sessionLogins
	sessionOnly   sync.Map // the set of sessions that must create no token object; see selftest_recheck.go

	mu         sync.Mutex
	temporary  map[pkcs11.SessionHandle][]createdObject
	rehearsals map[pkcs11.SessionHandle]bool
	behaviors  map[callKind]behavior
	shapes     map[string]bool               // the creations that have succeeded, by creation.shape
	serials    map[uint]string               // of the tokens that the user has logged in to, by slot
	slots      map[pkcs11.SessionHandle]uint // of the open sessions
	unlabeled  map[uint]objectMap            // by slot: the listed objects without a label, if the token is large
}

func newLibrary(ctx *pkcs11.Ctx, direct *cryptoki, j *journal) *library {
	return &library{Ctx: ctx, direct: direct, libraryState: &libraryState{journal: j, temporary: map[pkcs11.SessionHandle][]createdObject{},
		rehearsals: map[pkcs11.SessionHandle]bool{}, behaviors: map[callKind]behavior{}, shapes: map[string]bool{}, serials: map[uint]string{},
		slots: map[pkcs11.SessionHandle]uint{}, unlabeled: map[uint]objectMap{}, sessionLogins: sessionLogins{bySlot: map[uint]*loggedInSessions{}}}}
}

// withoutChecks returns a copy of the library that does not correct the usages and protections of new objects. It is for callers
// that want to see what the module itself makes of a template.
func (l *library) withoutChecks() *library {
	other := *l
	other.unverified = true
	return &other
}

// lockSessions keeps other sessions from being opened or closed, if the module cannot do that concurrently.
func (l *library) lockSessions() (unlock func()) {
	if !l.profile.RacySessions {
		return func() {}
	}
	l.sessionsLock.Lock()
	return l.sessionsLock.Unlock
}

// OpenSession opens a session, or lends one that is already logged in (session_logins.go). It is safe for concurrent use with any
// module.
func (l *library) OpenSession(slot, flags uint) (pkcs11.SessionHandle, error) {
	defer l.lockSessions()()
	s, managed, err := l.sessionLogins.lend(slot)
	if !managed {
		s, err = l.Ctx.OpenSession(slot, flags)
	}
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.slots[s] = slot
	}
	return s, err
}

// slotOf returns the slot of an open session without asking the module.
func (l *library) slotOf(s pkcs11.SessionHandle) uint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slots[s]
}

// A callError is a PKCS#11 return value with the name of the function that gave it.
type callError struct {
	call string
	code pkcs11.Error
}

func (e callError) Error() string { return nameOf(e.code) + " from " + e.call }
func (e callError) Unwrap() error { return e.code }

// inCall adds the name of a PKCS#11 function to an error that is a bare return value. It leaves other errors as they are.
func inCall(call string, err error) error {
	if code, is := err.(pkcs11.Error); is {
		return callError{call, code}
	}
	return err
}

// returned reports whether err comes from one of these PKCS#11 return values.
func returned(err error, codes ...pkcs11.Error) bool { return slices.Contains(codes, returnValue(err)) }

// returnValue returns the PKCS#11 return value in an error, or CKR_OK if the error is not from the module.
func returnValue(err error) pkcs11.Error {
	if e, is := errors.AsType[*hsm.Error](err); is {
		return pkcs11.Error(e.RV)
	}
	code, _ := errors.AsType[pkcs11.Error](err)
	return code
}

// singleObject adapts the result of a call that creates one object to creation.do, which also returns a public key.
func singleObject(h pkcs11.ObjectHandle, err error) (_, _ pkcs11.ObjectHandle, _ error) {
	return 0, h, err
}

// firstHandle returns the main object from the result of create.
func firstHandle(made []createdObject, err error) (pkcs11.ObjectHandle, error) {
	if err != nil {
		return 0, err
	}
	return made[0].handle, nil
}

func (l *library) createCall(s pkcs11.SessionHandle, a attributes) creation {
	return creation{call: callCreate, template: a,
		do: func(_, a attributes) (_, _ pkcs11.ObjectHandle, _ error) { return singleObject(l.createObject(s, a)) }}
}

func (l *library) copyCall(s pkcs11.SessionHandle, original pkcs11.ObjectHandle, a attributes) creation {
	return creation{call: "C_CopyObject", template: a,
		do: func(_, a attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.CopyObject(s, original, a))
		}}
}

func (l *library) unwrapCall(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte, a attributes) creation {
	c := creation{call: callUnwrap, template: a,
		do: func(_, a attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.UnwrapKey(s, m, kek, blob, a))
		}}
	if c.class() == pkcs11.CKO_SECRET_KEY {
		size := len(blob) - 8
		if m[0].Mechanism == pkcs11.CKM_RSA_PKCS_OAEP {
			size = 32 // only package keys are wrapped by RSA-OAEP
		}
		c.implied = attributes{attr(pkcs11.CKA_VALUE_LEN, size)}
	}
	return c
}

func (l *library) CreateObject(s pkcs11.SessionHandle, a attributes) (pkcs11.ObjectHandle, error) {
	return firstHandle(l.create(s, l.createCall(s, a)))
}

func (l *library) CopyObject(s pkcs11.SessionHandle, original pkcs11.ObjectHandle, a attributes) (pkcs11.ObjectHandle, error) {
	return firstHandle(l.create(s, l.copyCall(s, original, a)))
}

func (l *library) UnwrapKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte, a attributes) (pkcs11.ObjectHandle, error) {
	return firstHandle(l.create(s, l.unwrapCall(s, m, kek, blob, a)))
}

func (l *library) DeriveKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, base pkcs11.ObjectHandle, a attributes,
	implied ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	return firstHandle(l.create(s, creation{call: "C_DeriveKey", template: a, implied: implied,
		do: func(_, a attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.DeriveKey(s, m, base, a))
		}}))
}

// generatedTypes are the types of keys by the mechanism that generates them.
var generatedTypes = map[uint]uint{
	pkcs11.CKM_AES_KEY_GEN: pkcs11.CKK_AES, pkcs11.CKM_GENERIC_SECRET_KEY_GEN: pkcs11.CKK_GENERIC_SECRET,
	pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN: pkcs11.CKK_RSA, pkcs11.CKM_EC_KEY_PAIR_GEN: pkcs11.CKK_EC, mechEdwardsGen: keyTypeEdwards, mechMLDSAGen: keyTypeMLDSA,
}

func generatedBy(m []*pkcs11.Mechanism, class uint) attributes {
	return attributes{attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_KEY_TYPE, generatedTypes[m[0].Mechanism])}
}

func (l *library) GenerateKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, a attributes) (pkcs11.ObjectHandle, error) {
	return firstHandle(l.create(s, creation{call: "C_GenerateKey", template: a, implied: generatedBy(m, pkcs11.CKO_SECRET_KEY),
		do: func(_, a attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.GenerateKey(s, m, a))
		}}))
}

func (l *library) GenerateKeyPair(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, public, private attributes) (_, _ pkcs11.ObjectHandle, _ error) {
	made, err := l.create(s, creation{call: callGeneratePair, template: private, public: public, implied: generatedBy(m, pkcs11.CKO_PRIVATE_KEY),
		do: func(public, private attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return l.Ctx.GenerateKeyPair(s, m, public, private)
		}})
	if err != nil {
		return 0, 0, err
	}
	return made[len(made)-1].handle, made[0].handle, nil
}

func (l *library) SetAttributeValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a attributes) error {
	if inFile(h) {
		return l.direct.files.set(h, a)
	}
	if err := hsm.CheckRoom(l.direct.folder); err != nil {
		if is, _ := l.direct.attributes(s, h, []uint{pkcs11.CKA_TOKEN}); !bytes.Equal(is[pkcs11.CKA_TOKEN], []byte{0}) {
			return err
		}
	}
	defer l.noteWrite(s, h)
	return inCall("C_SetAttributeValue", l.setAttributes(s, h, a))
}

// usualFound is the number of handles that every module is asked for at once.
const usualFound = 1000

// search returns the handles of all objects that match a template. It asks for as many handles at once as the largest result so
// far had, so the number of calls does not grow with the token. If the module refuses that, it goes back to usualFound.
func (l *library) search(s pkcs11.SessionHandle, template attributes) ([]pkcs11.ObjectHandle, error) {
	most := l.mostFound.Load()
	if most > usualFound {
		if all, err := l.searchInParts(s, template, int(most)+usualFound); err == nil {
			l.mostFound.Store(max(most, int64(len(all))))
			return all, nil
		}
	}

	all, err := l.searchInParts(s, template, usualFound)
	switch {
	case err != nil, most < 0, l.profile.Software:
	case most > usualFound:
		l.mostFound.Store(-1)
	default:
		l.mostFound.Store(int64(len(all)))
	}
	return all, err
}

// searchInParts searches with size handles in each C_FindObjects call. It adds the matching certificates in files.
func (l *library) searchInParts(s pkcs11.SessionHandle, template attributes, size int) ([]pkcs11.ObjectHandle, error) {
	if err := l.FindObjectsInit(s, template); err != nil {
		return nil, inCall("C_FindObjectsInit", l.noteRefusal(s, err))
	}
	defer func() {
		if l.FindObjectsFinal(s) != nil {
			l.direct.unfinished.Add(1)
		}
	}()

	var all []pkcs11.ObjectHandle
	for {
		some, _, err := l.FindObjects(s, size)
		if err != nil {
			return nil, inCall("C_FindObjects", err)
		}
		if len(some) == 0 {
			return append(all, l.direct.files.search(l.tokenOf(s), template)...), nil
		}
		all = append(all, some...)
	}
}
