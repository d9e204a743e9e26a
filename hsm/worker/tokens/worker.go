package tokens

import (
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// A Worker holds one module. It is copied for tokens with another profile (proxy_profiles.go), so what changes belongs in shared.
type Worker struct {
	*shared
	Epoch   uint64
	Lib     *p11.Library
	Direct  *p11.Cryptoki
	Profile hsm.Profile
	files   string // see hsm.OpenArgs
	origin  origin

	DeriveIsFatal bool // see hsm.OpenArgs

	Progress       func() // see hsm.Server.ReportProgress; may be nil
	kwpBySlot      *kwpCache
	AttributeFiles *AttributeFiles

	SharesLock bool // it is for the lanes of a test (selftest/parallel.go), whose writes hold the lock only for reading
}

// shared is the state that all copies of a worker have in common.
type shared struct {
	// Lock is held for reading while calls find or read objects, and for writing while they create, change or remove them, log in or
	// change codes. SoftHSM 2.6.1 hands out torn objects otherwise.
	Lock sync.RWMutex
	// UseLock is held for reading while programs sign or decrypt. To hold both, take Lock first. See WithWriteLock and WithCreateLock.
	UseLock sync.RWMutex

	mu           sync.Mutex
	open         map[string]*OpenToken      // by serial
	transfers    map[uint64]RunningTransfer // exports and imports in progress
	lastTransfer uint64

	workerByToken sync.Map                 // *Worker by the address of a token
	described     atomic.Pointer[hsm.Info] // the last result of Describe
	TestStops     atomic.Uint64            // counts the requests to stop self-tests

	UsesTokens atomic.Bool // this is the module's own child, and it has done more than describe the module

	Tests RunningTests

	// GeneratedInDomain has the public keys of the keys that were created with the protection of a domain.
	GeneratedInDomain sync.Map

	// generations numbers the listings of all tokens, so that a token that is opened again repeats no number.
	generations atomic.Uint64
}

// An OpenToken is a token that somebody logged in to. Its one session is kept so that the login lasts.
type OpenToken struct {
	p11.Presence
	Slot                uint
	LoginSession        pkcs11.SessionHandle
	CacheLock           ListingLock // guards Cache
	Cache               Listing
	infoFailed          atomic.Bool // C_GetTokenInfo has failed; see checkTokenReadable
	ECDHVerified        atomic.Bool // it derives keys as other HSMs do; see transfer.checkAgreement
	Pool                SessionPool
	spare               spareSession
	mechanisms          mechanismInfos
	cardErr             error  // see CheckCard
	VerifiedWrappingKey string // see transfer.verifyWrappingKey; guarded by Worker.Lock

	listedOnce   atomic.Bool // so large is known
	large        atomic.Bool // see listing_large.go
	maybeChanged HandleQueue

	inProcess atomic.Bool // see PadsInSoftware
}

// NewWorker returns a worker without a module. OpenModule loads one.
func NewWorker() *Worker {
	return &Worker{shared: &shared{open: map[string]*OpenToken{}, transfers: map[uint64]RunningTransfer{}}, kwpBySlot: &kwpCache{}}
}

// WithSession runs f in a session of its own on an open token.
func (w *Worker) WithSession(serial string, f func(*OpenToken, pkcs11.SessionHandle) error) error {
	t, s, err := w.OpenSession(serial)
	if err != nil {
		return err
	}
	defer w.CloseSession(s)
	return t.NoteIfRemoved(f(t, s))
}

// OpenTokenBySerial returns an open token, or nil.
func (w *Worker) OpenTokenBySerial(serial string) *OpenToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open[serial]
}

// HasOpenTokens reports whether somebody is logged in to any token.
func (w *Worker) HasOpenTokens() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.open) > 0
}

// OpenSession opens a session on a token that is open.
func (w *Worker) OpenSession(serial string) (*OpenToken, pkcs11.SessionHandle, error) {
	t := w.OpenTokenBySerial(serial)
	if t == nil {
		return nil, 0, &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial}
	}
	s, err := w.newSession(t.Slot)
	if err != nil {
		return nil, 0, p11.Failure("token "+serial, err)
	}
	if t.Removed.Load() || !w.stillLoggedIn(s) {
		w.CloseSession(s)
		return nil, 0, loggedOut(serial)
	}
	return t, s, nil
}

func loggedOut(serial string) error {
	return &hsm.Error{Code: hsm.NotLoggedIn, Object: "token " + serial, Detail: "its device was away, or has closed its sessions"}
}

// loggedIn tells whether a session may see private keys. A token that was taken out and put back works without a log-in,
// and looks as if it had none.
func (w *Worker) loggedIn(s pkcs11.SessionHandle) bool {
	info, err := w.Lib.GetSessionInfo(s)
	return err == nil && (info.State == pkcs11.CKS_RW_USER_FUNCTIONS || w.Lib.Officer && info.State == pkcs11.CKS_RW_SO_FUNCTIONS)
}

// stillLoggedIn is loggedIn for a caller without the lock. A write to a PIV card ends the login for a moment.
func (w *Worker) stillLoggedIn(s pkcs11.SessionHandle) bool {
	w.Lock.RLock()
	defer w.Lock.RUnlock()
	return w.loggedIn(s)
}

func (w *Worker) newSession(slot uint) (s pkcs11.SessionHandle, err error) {
	err = w.awaitSession(func() (err error) {
		w.Lock.RLock()
		defer w.Lock.RUnlock()
		s, err = w.sessionIn(slot)
		return err
	})
	return s, err
}

const ReadWrite = pkcs11.CKF_SERIAL_SESSION | pkcs11.CKF_RW_SESSION

// sessionIn is newSession for a caller that holds the lock.
func (w *Worker) sessionIn(slot uint) (s pkcs11.SessionHandle, err error) {
	err = w.retryOnSessionLimit(func() (err error) {
		s, err = w.Lib.OpenSession(slot, ReadWrite)
		return err
	})
	return s, err
}

// CloseSession removes the session's temporary objects with it. Signatures continue, so destroy a key that programs use before.
func (w *Worker) CloseSession(s pkcs11.SessionHandle) {
	w.WithCreateLock(func() error { return w.Lib.CloseSession(s) })
}

// WithReadLock and WithWriteLock run one PKCS#11 call, or a few that belong together, under the lock.
func (w *Worker) WithReadLock(f func() error) error {
	w.Lock.RLock()
	defer w.Lock.RUnlock()
	return f()
}

func (w *Worker) WithWriteLock(f func() error) error {
	if w.SharesLock {
		return w.WithReadLock(f)
	}
	return w.WithCreateLock(func() error {
		w.UseLock.Lock()
		defer w.UseLock.Unlock()
		return f()
	})
}

// WithCreateLock is like WithWriteLock, but lets signatures continue. It is for calls that take long, and touch only the
// objects that they create.
func (w *Worker) WithCreateLock(f func() error) error {
	if w.SharesLock {
		return w.WithReadLock(f)
	}
	w.Lock.Lock()
	defer w.Lock.Unlock()
	return f()
}

// HandleOf refuses references from before a restart.
func (w *Worker) HandleOf(r hsm.Ref) (pkcs11.ObjectHandle, error) {
	if r.Epoch != w.Epoch {
		return 0, &hsm.Error{Code: hsm.Stale}
	}
	return pkcs11.ObjectHandle(r.Handle), nil
}

func (w *Worker) Ref(h pkcs11.ObjectHandle) hsm.Ref { return hsm.Ref{Epoch: w.Epoch, Handle: uint(h)} }

// AlreadyLocked is the worker for a caller that holds the lock: it takes none.
func (w *Worker) AlreadyLocked() *Worker {
	return &Worker{shared: new(shared), origin: w.origin, Epoch: w.Epoch, Lib: w.Lib, Direct: w.Direct, Profile: w.Profile,
		DeriveIsFatal: w.DeriveIsFatal, kwpBySlot: w.kwpBySlot, AttributeFiles: w.AttributeFiles}
}
