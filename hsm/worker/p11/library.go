// This file has the type Library, the worker's wrapper around the PKCS#11 binding. Its methods override those of pkcs11.Ctx that
// create, change and destroy objects or open sessions, to make up for modules that deviate from the standard.

package p11

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A Library is a PKCS#11 module whose new objects are as their templates say, and which leaves no temporary object on its tokens.
// All calls that create objects go through Create. Use the embedded Ctx to call the module without all that.
type Library struct {
	*pkcs11.Ctx
	*libraryState
	Direct      *Cryptoki
	Profile     hsm.Profile
	WellBehaved bool // the module is known to keep IDs and labels, and to remove session objects itself

	IdentityOf func(pkcs11.SessionHandle, pkcs11.ObjectHandle, []byte) ([]byte, bool) // Worker.identityOf
	NoteWrite  func(pkcs11.SessionHandle, pkcs11.ObjectHandle)                        // Worker.noteWrite

	Officer    bool // the security officer is logged in, who can create only public objects
	unverified bool // new objects are checked only for CKA_TOKEN, ID and label; see WithoutChecks
}

// libraryState is what a library has created, and what it has learned from that. All copies of a library share it.
type libraryState struct {
	Journal *Journal

	// DropsProtection is set once the module has unwrapped a key with less protection than its template has. Every import begins
	// with a session object, so this is known before a key would reach the token.
	DropsProtection atomic.Bool

	sessionsLock sync.Mutex // serializes opening and closing sessions; see lockSessions

	// mostFound is the size of the largest result of a search, or negative if the module has refused to return that many at once.
	mostFound atomic.Int64

	cards sync.Map // *SmartCard by slot

	testSessions sync.Map // the set of sessions in which self-tests run
	omitted      sync.Map // a set of omittedAttribute

	TransferSessions sync.Map // the set of sessions of exports and imports; see transfer/temporary_late.go

	SessionLogins SessionLogins
	SessionOnly   sync.Map // the set of sessions that must create no token object; see selftest/recheck.go

	mu         sync.Mutex
	temporary  map[pkcs11.SessionHandle][]CreatedObject
	rehearsals map[pkcs11.SessionHandle]bool
	behaviors  map[CallKind]Behavior
	shapes     map[string]bool               // the creations that have succeeded, by Creation.shape
	serials    map[uint]string               // of the tokens that the user has logged in to, by slot
	slots      map[pkcs11.SessionHandle]uint // of the open sessions
	unlabeled  map[uint]ObjectMap            // by slot: the listed objects without a label, if the token is large
}

// Load loads and initializes a module, and reads the files that earlier workers have left for it.
func Load(a hsm.OpenArgs) (*Library, error) {
	if err := reportFatalCalls(a.Fatal); err != nil {
		return nil, err
	}

	ctx := loadLibrary(a.Path)
	if ctx == nil {
		return nil, &hsm.Error{Code: hsm.ModuleNotLoaded, Object: a.Path, Detail: "not a PKCS#11 library, or one it depends on is missing"}
	}

	direct, err := loadCryptoki(ctx, a)
	if err != nil {
		return nil, &hsm.Error{Code: hsm.ModuleNotLoaded, Object: a.Path, Detail: err.Error()}
	}
	if direct.files, err = openCertificateFiles(a.Journal); err != nil {
		return nil, err
	}
	direct.Folder = a.Room
	return newLibrary(ctx, direct, openJournal(a.Journal)), nil
}

func newLibrary(ctx *pkcs11.Ctx, direct *Cryptoki, j *Journal) *Library {
	return &Library{Ctx: ctx, Direct: direct, libraryState: &libraryState{Journal: j, temporary: map[pkcs11.SessionHandle][]CreatedObject{},
		rehearsals: map[pkcs11.SessionHandle]bool{}, behaviors: map[CallKind]Behavior{}, shapes: map[string]bool{}, serials: map[uint]string{},
		slots: map[pkcs11.SessionHandle]uint{}, unlabeled: map[uint]ObjectMap{}, SessionLogins: SessionLogins{bySlot: map[uint]*loggedInSessions{}}}}
}

// WithoutChecks returns a copy of the library that does not correct the usages and protections of new objects. It is for callers
// that want to see what the module itself makes of a template.
func (l *Library) WithoutChecks() *Library {
	other := *l
	other.unverified = true
	return &other
}

// lockSessions keeps other sessions from being opened or closed, if the module cannot do that concurrently.
func (l *Library) lockSessions() (unlock func()) {
	if !l.Profile.RacySessions {
		return func() {}
	}
	l.sessionsLock.Lock()
	return l.sessionsLock.Unlock
}

// OpenSession opens a session, or lends one that is already logged in (session_logins.go). It is safe for concurrent use with any
// module.
func (l *Library) OpenSession(slot, flags uint) (pkcs11.SessionHandle, error) {
	defer l.lockSessions()()
	s, managed, err := l.SessionLogins.lend(slot)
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

// SlotOf returns the slot of an open session without asking the module.
func (l *Library) SlotOf(s pkcs11.SessionHandle) uint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slots[s]
}

// SessionCount returns the number of open sessions.
func (l *Library) SessionCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.slots)
}

// singleObject adapts the result of a call that creates one object to Creation.do, which also returns a public key.
func singleObject(h pkcs11.ObjectHandle, err error) (_, _ pkcs11.ObjectHandle, _ error) {
	return 0, h, err
}

// FirstHandle returns the main object from the result of Create.
func FirstHandle(made []CreatedObject, err error) (pkcs11.ObjectHandle, error) {
	if err != nil {
		return 0, err
	}
	return made[0].Handle, nil
}

func (l *Library) CreateCall(s pkcs11.SessionHandle, a Attributes) Creation {
	return Creation{call: callCreate, Template: a,
		do: func(_, a Attributes) (_, _ pkcs11.ObjectHandle, _ error) { return singleObject(l.createObject(s, a)) }}
}

func (l *Library) CopyCall(s pkcs11.SessionHandle, original pkcs11.ObjectHandle, a Attributes) Creation {
	return Creation{call: "C_CopyObject", Template: a,
		do: func(_, a Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.CopyObject(s, original, a))
		}}
}

func (l *Library) UnwrapCall(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte, a Attributes) Creation {
	c := Creation{call: CallUnwrap, Template: a,
		do: func(_, a Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.UnwrapKey(s, m, kek, blob, a))
		}}
	if c.Class() == pkcs11.CKO_SECRET_KEY {
		size := len(blob) - 8
		if m[0].Mechanism == pkcs11.CKM_RSA_PKCS_OAEP {
			size = 32 // only package keys are wrapped by RSA-OAEP
		}
		c.Implied = Attributes{Attr(pkcs11.CKA_VALUE_LEN, size)}
	}
	return c
}

func (l *Library) CreateObject(s pkcs11.SessionHandle, a Attributes) (pkcs11.ObjectHandle, error) {
	return FirstHandle(l.Create(s, l.CreateCall(s, a)))
}

func (l *Library) CopyObject(s pkcs11.SessionHandle, original pkcs11.ObjectHandle, a Attributes) (pkcs11.ObjectHandle, error) {
	return FirstHandle(l.Create(s, l.CopyCall(s, original, a)))
}

func (l *Library) UnwrapKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte, a Attributes) (pkcs11.ObjectHandle, error) {
	return FirstHandle(l.Create(s, l.UnwrapCall(s, m, kek, blob, a)))
}

func (l *Library) DeriveKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, base pkcs11.ObjectHandle, a Attributes,
	implied ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
	return FirstHandle(l.Create(s, Creation{call: "C_DeriveKey", Template: a, Implied: implied,
		do: func(_, a Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.DeriveKey(s, m, base, a))
		}}))
}

// generatedTypes are the types of keys by the mechanism that generates them.
var generatedTypes = map[uint]uint{
	pkcs11.CKM_AES_KEY_GEN: pkcs11.CKK_AES, pkcs11.CKM_GENERIC_SECRET_KEY_GEN: pkcs11.CKK_GENERIC_SECRET,
	pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN: pkcs11.CKK_RSA, pkcs11.CKM_EC_KEY_PAIR_GEN: pkcs11.CKK_EC, MechEdwardsGen: KeyTypeEdwards, MechMLDSAGen: KeyTypeMLDSA,
}

func generatedBy(m []*pkcs11.Mechanism, class uint) Attributes {
	return Attributes{Attr(pkcs11.CKA_CLASS, class), Attr(pkcs11.CKA_KEY_TYPE, generatedTypes[m[0].Mechanism])}
}

func (l *Library) GenerateKey(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, a Attributes) (pkcs11.ObjectHandle, error) {
	return FirstHandle(l.Create(s, Creation{call: "C_GenerateKey", Template: a, Implied: generatedBy(m, pkcs11.CKO_SECRET_KEY),
		do: func(_, a Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return singleObject(l.Ctx.GenerateKey(s, m, a))
		}}))
}

func (l *Library) GenerateKeyPair(s pkcs11.SessionHandle, m []*pkcs11.Mechanism, public, private Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
	made, err := l.Create(s, Creation{call: CallGeneratePair, Template: private, Public: public, Implied: generatedBy(m, pkcs11.CKO_PRIVATE_KEY),
		do: func(public, private Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
			return l.Ctx.GenerateKeyPair(s, m, public, private)
		}})
	if err != nil {
		return 0, 0, err
	}
	return made[len(made)-1].Handle, made[0].Handle, nil
}

func (l *Library) SetAttributeValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a Attributes) error {
	if InFile(h) {
		return l.Direct.files.set(h, a)
	}
	if err := hsm.CheckRoom(l.Direct.Folder); err != nil {
		if is, _ := l.Direct.Attributes(s, h, []uint{pkcs11.CKA_TOKEN}); !bytes.Equal(is[pkcs11.CKA_TOKEN], []byte{0}) {
			return err
		}
	}
	defer l.NoteWrite(s, h)
	return InCall("C_SetAttributeValue", l.setAttributes(s, h, a))
}

// usualFound is the number of handles that every module is asked for at once.
const usualFound = 1000

// Search returns the handles of all objects that match a template. It asks for as many handles at once as the largest result so
// far had, so the number of calls does not grow with the token. If the module refuses that, it goes back to usualFound.
func (l *Library) Search(s pkcs11.SessionHandle, template Attributes) ([]pkcs11.ObjectHandle, error) {
	most := l.mostFound.Load()
	if most > usualFound {
		if all, err := l.searchInParts(s, template, int(most)+usualFound); err == nil {
			l.mostFound.Store(max(most, int64(len(all))))
			return all, nil
		}
	}

	all, err := l.searchInParts(s, template, usualFound)
	switch {
	case err != nil, most < 0, l.Profile.Software:
	case most > usualFound:
		l.mostFound.Store(-1)
	default:
		l.mostFound.Store(int64(len(all)))
	}
	return all, err
}

// searchInParts searches with size handles in each C_FindObjects call. It adds the matching certificates in files.
func (l *Library) searchInParts(s pkcs11.SessionHandle, template Attributes, size int) ([]pkcs11.ObjectHandle, error) {
	if err := l.FindObjectsInit(s, template); err != nil {
		return nil, InCall("C_FindObjectsInit", l.NoteRefusal(s, err))
	}
	defer func() {
		if l.FindObjectsFinal(s) != nil {
			l.Direct.Unfinished.Add(1)
		}
	}()

	var all []pkcs11.ObjectHandle
	for {
		some, _, err := l.FindObjects(s, size)
		if err != nil {
			return nil, InCall("C_FindObjects", err)
		}
		if len(some) == 0 {
			return append(all, l.Direct.files.search(l.tokenOf(s), template)...), nil
		}
		all = append(all, some...)
	}
}
