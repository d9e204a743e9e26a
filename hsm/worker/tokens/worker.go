package worker

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/miekg/pkcs11"
)

// A worker holds one module. It is copied for tokens with another profile (proxy_profiles.go), so what changes belongs in shared.
type worker struct {
	*shared
	epoch   uint64
	lib     *library
	direct  *cryptoki
	profile hsm.Profile
	files   string // see hsm.OpenArgs
	origin  origin

	progress       func() // see hsm.ReportProgress; may be nil
	kwpBySlot      *kwpCache
	attributeFiles *attributeFiles

	sharesLock bool // it is for the lanes of a test (selftest_parallel.go), whose writes hold the lock only for reading
}

// shared is the state that all copies of a worker have in common.
type shared struct {
	// lock is held for reading while calls find or read objects, and for writing while they create, change or remove them, log in or
	// change codes. SoftHSM 2.6.1 hands out torn objects otherwise.
	lock sync.RWMutex
	// useLock is held for reading while programs sign or decrypt. To hold both, take lock first. See withWriteLock and withCreateLock.
	useLock sync.RWMutex

	mu           sync.Mutex
	open         map[string]*openToken // by serial
	transfers    map[uint64]*transfer  // exports and imports in progress
	lastTransfer uint64

	workerByToken sync.Map                 // *worker by the address of a token
	described     atomic.Pointer[hsm.Info] // the last result of describe
	testStops     atomic.Uint64            // counts the requests to stop self-tests

	usesTokens atomic.Bool // this is the module's own child, and it has done more than describe the module

	tests runningTests

	// generatedInDomain has the public keys of the keys that were created with the protection of a domain.
	generatedInDomain sync.Map

	// generations numbers the listings of all tokens, so that a token that is opened again repeats no number.
	generations atomic.Uint64
}

// An openToken is a token that somebody logged in to. Its one session is kept so that the login lasts.
type openToken struct {
	slot                uint
	loginSession        pkcs11.SessionHandle
	cacheLock           listingLock // guards cache
	cache               listing
	removed             atomic.Bool // its device was away; see noteIfRemoved
	infoFailed          atomic.Bool // C_GetTokenInfo has failed; see checkTokenReadable
	ecdhVerified        atomic.Bool // it derives keys as other HSMs do; see checkAgreement
	pool                sessionPool
	spare               spareSession
	mechanisms          mechanismInfos
	cardErr             error  // see checkCard
	verifiedWrappingKey string // see verifyWrappingKey; guarded by worker.lock

	listedOnce   atomic.Bool // so large is known
	large        atomic.Bool // see listing_large.go
	maybeChanged handleQueue

	inProcess atomic.Bool // see padsInSoftware
}

func newWorker() *worker {
	return &worker{shared: &shared{open: map[string]*openToken{}, transfers: map[uint64]*transfer{}}, kwpBySlot: &kwpCache{}}
}

// handle dispatches one call of the daemon.
func (w *worker) handle(op string, decode func(any) error) (any, error) {
	f, ok := operations[op]
	if !ok {
		return nil, &hsm.Error{Code: hsm.Internal, Detail: "unknown operation " + op}
	}
	if w.lib == nil && op != hsm.OpOpen {
		return nil, &hsm.Error{Code: hsm.Down, Detail: "no module is loaded"}
	}
	if !describing[op] && w.epoch > 0 { // temporary second children have the epoch 0
		w.usesTokens.Store(true)
	}
	return f(w, decode)
}

// describing are the operations that only describe the module.
var describing = map[string]bool{hsm.OpOpen: true, hsm.OpInfo: true, hsm.OpProbe: true, hsm.OpDatabase: true}

var operations = map[string]func(*worker, func(any) error) (any, error){
	hsm.OpOpen:      operation((*worker).openModule),
	hsm.OpInfo:      operation((*worker).info),
	hsm.OpInitToken: operation((*worker).initToken),
	hsm.OpLogin:     operation((*worker).login),
	hsm.OpLogout:    operation((*worker).logout),
	hsm.OpSetCode:   operation((*worker).setCode),
	hsm.OpObjects:   operation((*worker).objects),
	hsm.OpReread:    operation((*worker).reread),
	hsm.OpNamed:     operation((*worker).named),
	hsm.OpHasID:     operation((*worker).hasID),
	hsm.OpFind:      operation((*worker).findKeys),
	hsm.OpGlanced:   operation((*worker).glanced),
	hsm.OpGlance:    operation((*worker).glance),
	hsm.OpPublic:    operation((*worker).publicObjects),
	hsm.OpContents:  operation((*worker).contents),
	hsm.OpDatabase:  operation((*worker).database),
	hsm.OpGenerate:  operation((*worker).generate),
	hsm.OpDestroy:   operation((*worker).destroy),
	hsm.OpRemove:    operation((*worker).remove),
	hsm.OpSeal:      operation((*worker).seal),
	hsm.OpFreeze:    operation((*worker).freeze),
	hsm.OpRename:    operation((*worker).rename),
	hsm.OpAdapt:     operation((*worker).adapt),

	hsm.OpSetAttributes: operation((*worker).setAttributes),

	hsm.OpSign:      operation((*worker).sign),
	hsm.OpSecret:    operation((*worker).useSecret),
	hsm.OpCatalog:   operation((*worker).catalog),
	hsm.OpDecrypt:   operation((*worker).decrypt),
	hsm.OpRandom:    operation((*worker).random),
	hsm.OpAgree:     operation((*worker).agree),
	hsm.OpStore:     operation((*worker).store),
	hsm.OpStoreData: operation((*worker).storeData),
	hsm.OpSweep:     operation((*worker).sweep),
	hsm.OpExport:    operation((*worker).export),
	hsm.OpAddress:   operation((*worker).address),
	hsm.OpWrap:      operation((*worker).wrap),
	hsm.OpImport:    operation((*worker).importKeys),
	hsm.OpUnwrap:    operation((*worker).unwrap),
	hsm.OpTry:       operation((*worker).try),
	hsm.OpMakeLock:  operation((*worker).makeLock),
	hsm.OpOpenLock:  operation((*worker).openLock),
	hsm.OpTakeShare: operation((*worker).takeShare),
	hsm.OpUseShare:  operation((*worker).useShare),
	hsm.OpUnlock:    operation((*worker).unlock),
	hsm.OpHandOn:    operation((*worker).handOn),
	hsm.OpRewrap:    operation((*worker).rewrap),
	hsm.OpRelay:     operation((*worker).relay),
	hsm.OpBond:      operation((*worker).bond),
	hsm.OpEnd:       operation((*worker).end),
	hsm.OpTouch:     operation((*worker).touch),
	hsm.OpSelfTest:  operation((*worker).selfTest),
	hsm.OpStopTests: operation((*worker).stopTests),
	hsm.OpRecheck:   operation((*worker).recheck),
	hsm.OpCreates:   operation((*worker).creates),
	hsm.OpPIVSlots:  operation((*worker).pivSlots),
	hsm.OpWritePIV:  operation((*worker).writePIV),
	hsm.OpProbe:     operation((*worker).probe),

	hsm.OpTestProgress: operation((*worker).testProgress),

	hsm.OpCardChanged:   operation((*worker).cardChanged),
	hsm.OpOfficer:       operation((*worker).officer),
	hsm.OpOfficerStore:  operation((*worker).storeDomain),
	hsm.OpProveDomain:   operation((*worker).proveDomain),
	hsm.OpDropDomains:   operation((*worker).dropDomains),
	hsm.OpProtect:       operation((*worker).protectKeys),
	hsm.OpWrapForDomain: operation((*worker).convert),

	poll.OpPoll:   operation((*worker).poll),
	poll.OpSample: operation((*worker).sample),
	poll.OpShows:  operation((*worker).shows),

	hsm.OpWrappingKeys:    operation((*worker).wrappingKeys),
	hsm.OpTestWrappingKey: operation((*worker).testWrappingKey),
	hsm.OpBeginUnder:      operation((*worker).beginUnder),

	hsm.OpDerive:      operation((*worker).derive),
	hsm.OpWrapDataKey: operation((*worker).wrapDataKey),
	hsm.OpUseDataKey:  operation((*worker).useDataKey),
	hsm.OpTestDataKey: operation((*worker).testDataKeys),

	hsm.OpWrapFor:      operation((*worker).wrapFor),
	hsm.OpExportHashes: operation((*worker).exportHashes),
	hsm.OpImportHashes: operation((*worker).importHashes),
	hsm.OpOpenWrapped:  operation((*worker).openWrapped),
}

func operation[A, R any](f func(*worker, A) (R, error)) func(*worker, func(any) error) (any, error) {
	return func(w *worker, decode func(any) error) (any, error) {
		var args A
		if err := decode(&args); err != nil {
			return nil, err
		}
		reply, err := f(w.workerFor(args), args)
		if err != nil {
			return nil, err
		}
		return reply, nil
	}
}

// withSession runs f in a session of its own on an open token.
func (w *worker) withSession(serial string, f func(*openToken, pkcs11.SessionHandle) error) error {
	t, s, err := w.openSession(serial)
	if err != nil {
		return err
	}
	defer w.closeSession(s)
	return t.noteIfRemoved(f(t, s))
}

// openTokenBySerial returns an open token, or nil.
func (w *worker) openTokenBySerial(serial string) *openToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open[serial]
}

// openSession opens a session on a token that is open.
func (w *worker) openSession(serial string) (*openToken, pkcs11.SessionHandle, error) {
	t := w.openTokenBySerial(serial)
	if t == nil {
		return nil, 0, &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial}
	}
	s, err := w.newSession(t.slot)
	if err != nil {
		return nil, 0, failure("token "+serial, err)
	}
	if t.removed.Load() || !w.stillLoggedIn(s) {
		w.closeSession(s)
		return nil, 0, loggedOut(serial)
	}
	return t, s, nil
}

func loggedOut(serial string) error {
	return &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial, Detail: "its device was away, or has closed its sessions"}
}

// loggedIn tells whether a session may see private keys. A token that was taken out and put back works without a log-in,
// and looks as if it had none.
func (w *worker) loggedIn(s pkcs11.SessionHandle) bool {
	info, err := w.lib.GetSessionInfo(s)
	return err == nil && (info.State == pkcs11.CKS_RW_USER_FUNCTIONS || w.lib.officer && info.State == pkcs11.CKS_RW_SO_FUNCTIONS)
}

// stillLoggedIn is loggedIn for a caller without the lock. A write to a PIV card ends the login for a moment.
func (w *worker) stillLoggedIn(s pkcs11.SessionHandle) bool {
	w.lock.RLock()
	defer w.lock.RUnlock()
	return w.loggedIn(s)
}

func (w *worker) newSession(slot uint) (s pkcs11.SessionHandle, err error) {
	err = w.awaitSession(func() (err error) {
		w.lock.RLock()
		defer w.lock.RUnlock()
		s, err = w.sessionIn(slot)
		return err
	})
	return s, err
}

const readWrite = pkcs11.CKF_SERIAL_SESSION | pkcs11.CKF_RW_SESSION

// sessionIn is newSession for a caller that holds the lock.
func (w *worker) sessionIn(slot uint) (s pkcs11.SessionHandle, err error) {
	err = w.retryOnSessionLimit(func() (err error) {
		s, err = w.lib.OpenSession(slot, readWrite)
		return err
	})
	return s, err
}

// closeSession removes the session's temporary objects with it. Signatures continue, so destroy a key that programs use before.
func (w *worker) closeSession(s pkcs11.SessionHandle) {
	w.withCreateLock(func() error { return w.lib.CloseSession(s) })
}

// withReadLock and withWriteLock run one PKCS#11 call, or a few that belong together, under the lock.
func (w *worker) withReadLock(f func() error) error {
	w.lock.RLock()
	defer w.lock.RUnlock()
	return f()
}

func (w *worker) withWriteLock(f func() error) error {
	if w.sharesLock {
		return w.withReadLock(f)
	}
	return w.withCreateLock(func() error {
		w.useLock.Lock()
		defer w.useLock.Unlock()
		return f()
	})
}

// withCreateLock is like withWriteLock, but lets signatures continue. It is for calls that take long, and touch only the
// objects that they create.
func (w *worker) withCreateLock(f func() error) error {
	if w.sharesLock {
		return w.withReadLock(f)
	}
	w.lock.Lock()
	defer w.lock.Unlock()
	return f()
}

// handleOf refuses references from before a restart.
func (w *worker) handleOf(r hsm.Ref) (pkcs11.ObjectHandle, error) {
	if r.Epoch != w.epoch {
		return 0, &hsm.Error{Code: hsm.Stale}
	}
	return pkcs11.ObjectHandle(r.Handle), nil
}

func (w *worker) ref(h pkcs11.ObjectHandle) hsm.Ref { return hsm.Ref{Epoch: w.epoch, Handle: uint(h)} }

// kinds maps PKCS#11 return values to kinds of failure; all others are hsm.Device.
var kinds = map[pkcs11.Error]hsm.Code{
	pkcs11.CKR_PIN_INCORRECT:            hsm.WrongCode,
	pkcs11.CKR_PIN_INVALID:              hsm.CodeLength,
	pkcs11.CKR_PIN_LEN_RANGE:            hsm.CodeLength,
	pkcs11.CKR_PIN_LOCKED:               hsm.CodeLocked,
	pkcs11.CKR_USER_PIN_NOT_INITIALIZED: hsm.CodeNotSet,
	pkcs11.CKR_USER_NOT_LOGGED_IN:       hsm.NotLoggedIn,
	pkcs11.CKR_KEY_UNEXTRACTABLE:        hsm.NotExtractable,
	pkcs11.CKR_KEY_NOT_WRAPPABLE:        hsm.Unsupported,
	pkcs11.CKR_MECHANISM_INVALID:        hsm.Unsupported,
	pkcs11.CKR_FUNCTION_NOT_SUPPORTED:   hsm.Unsupported,
	pkcs11.CKR_WRAPPED_KEY_INVALID:      hsm.BadWrapped,
	pkcs11.CKR_WRAPPED_KEY_LEN_RANGE:    hsm.BadWrapped,
	pkcs11.CKR_KEY_HANDLE_INVALID:       hsm.NoKey,
	pkcs11.CKR_OBJECT_HANDLE_INVALID:    hsm.NoKey,
	pkcs11.CKR_TOKEN_NOT_PRESENT:        hsm.NoToken,
	pkcs11.CKR_DEVICE_REMOVED:           hsm.NoToken,
	pkcs11.CKR_SLOT_ID_INVALID:          hsm.NoToken,
}

// failure turns an error of the module into one for the daemon.
func failure(object string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*hsm.Error](err); ok {
		if e.Object == "" {
			e.Object = object
		}
		return e
	}
	code, ok := errors.AsType[pkcs11.Error](err)
	if !ok {
		return &hsm.Error{Code: hsm.Internal, Object: object, Detail: err.Error()}
	}
	kind, known := kinds[code]
	if !known {
		kind = hsm.Device
	}
	called, _ := errors.AsType[callError](err)
	refused, ofAttribute := errors.AsType[attributeError](err)
	if ofAttribute {
		kind = hsm.Unsupported
	}
	return &hsm.Error{Code: kind, Object: object, Detail: nameOf(code), RV: uint(code), Call: called.call, Attribute: refused.attribute}
}

// explain gives an error of the module another kind and an explanation, unless it has a cause of its own.
func explain(err error, kind hsm.Code, object, why string) error {
	e := *failure(object, err).(*hsm.Error)
	if e.RV != 0 && e.Attribute == "" && !isTransient(err) {
		e.Code, e.Detail = kind, why+e.Detail
	}
	return &e
}

// nameOf is the CKR_ name of a return value.
func nameOf(code pkcs11.Error) string {
	if code == pkcs11.CKR_ACTION_PROHIBITED { // which miekg/pkcs11 has no name for
		return "CKR_ACTION_PROHIBITED"
	}
	text := code.Error() // "pkcs11: 0x5: CKR_GENERAL_ERROR"
	if i := strings.LastIndex(text, "CKR_"); i >= 0 {
		return text[i:]
	}
	return fmt.Sprintf("CKR 0x%X", uint(code))
}
