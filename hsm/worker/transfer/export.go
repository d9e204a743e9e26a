package worker

import (
	"fmt"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A transfer is an export or import in progress: a session with a package key in it.
type transfer struct {
	mu                   sync.Mutex // one batch at a time
	serial               string
	token                *openToken
	session              pkcs11.SessionHandle
	packageKey           pkcs11.ObjectHandle // the package key; on import the one that opens private keys only
	packageKeyForSecrets pkcs11.ObjectHandle // on import: the one that opens secret keys only
	ephemeralKey         pkcs11.ObjectHandle // on export: the ephemeral private key; 0 with SchemeRSA

	// SchemeWhole, and tokens that open packages by CKM_RSA_AES_KEY_WRAP only: see rsa_aes_wrap.go.
	scheme            string
	receiver          pkcs11.ObjectHandle // on export: its public transport key
	transport         pkcs11.ObjectHandle // on import: the transport key
	receiverSPKI      []byte              // on export: receiver, as SubjectPublicKeyInfo
	wrappedPackageKey []byte              // on import: the package key, wrapped by RSA

	noSecrets  bool         // on import: no secret key comes, so packageKeyForSecrets is not needed
	reopen     func() error // on import: unwraps the package key again; nil if it must stay confined
	unconfined bool         // on import: see retryUnconfined

	inOneStep  bool // on import: wrappedPackageKey is unwrapped with each key
	inTwoSteps bool // in a self-test: it must not be

	domain    string              // of the token: see hsm.Token.In
	domainKey pkcs11.ObjectHandle // its key, once it was needed

	wrappingKey hsm.WrappingKey // with SchemeOwner

	listed           uint64               // on import: see hsm.Envelope
	objectsBefore    objectIndex          // on import: the objects that were on the token before
	storedCompanions map[companionID]bool // on import: the public keys and certificates that it has stored
	addedCompanions  []companionID        // on import: those that the current key has brought
	mayBeStored      bool                 // on import: the current key has proved itself, and may be on the token
	keySucceeded     bool                 // the last key that ran alone has succeeded; see forEachKey
	trialSucceeded   bool                 // on export: the same for unwrapping on trial
	wasComplete      bool                 // on import: the token had no unfinished object
	rehearsed        []hsm.Incoming
	unlocking        *backupKeyUnlock     // of a backup key
	unwrapper        *packageKeyUnwrapper // the backup key once it is open, or the key of a relay
	relayed          bool                 // on export: the package key came from elsewhere, and the receiver decides the scheme
}

// beginTransfer opens a session for a transfer and fills it; on failure nothing stays.
func (w *worker) beginTransfer(serial string, fill func(*transfer) error) (uint64, error) {
	t, s, err := w.openSession(serial)
	if err != nil {
		return 0, err
	}
	tr := &transfer{serial: serial, token: t, session: s}
	w.lib.transferSessions.Store(s, true)
	if err := fill(tr); err != nil {
		w.closeTransferSession(t, s)
		return 0, failure("token "+serial, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastTransfer++
	w.transfers[w.lastTransfer] = tr
	return w.lastTransfer, nil
}

func (w *worker) transferByID(session uint64) (*transfer, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	tr := w.transfers[session]
	if tr == nil {
		return nil, &hsm.Error{Code: hsm.Stale, Detail: "the transfer is over"}
	}
	return tr, nil
}

func (w *worker) end(a hsm.EndArgs) (hsm.Empty, error) {
	w.mu.Lock()
	tr := w.transfers[a.Session]
	delete(w.transfers, a.Session)
	w.mu.Unlock()
	if tr != nil {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		w.closeTransferSession(tr.token, tr.session) // its package key goes with it
	}
	return hsm.Empty{}, nil
}

func (w *worker) export(a hsm.ExportArgs) (hsm.ExportReply, error) {
	var reply hsm.ExportReply
	id, err := w.beginTransfer(a.Serial, func(tr *transfer) error {
		tr.domain = a.Domain
		if err := w.checkAgreement(tr, a.Scheme); err != nil {
			return err
		}
		return w.withWriteLock(func() (err error) {
			reply.Ephemeral, err = w.createPackageKey(tr, a.Scheme)
			return err
		})
	})
	reply.Session = id
	return reply, err
}

// checkAgreement ensures that others can open what a token wraps by ECDH. A backup may come before the first self-test.
func (w *worker) checkAgreement(tr *transfer, scheme string) error {
	if scheme != hsm.Scheme || w.profile.Complete || tr.token.ecdhVerified.Load() {
		return nil
	}
	return w.withSession(tr.serial, func(t *openToken, s pkcs11.SessionHandle) error {
		_, _, err := w.exportToPeer(&transfer{session: s}, scheme)
		t.ecdhVerified.Store(err == nil)
		return err
	})
}

// createPackageKey makes the package key of an export and, where the scheme takes one, an ephemeral key, and returns the latter's
// point. The caller holds the lock.
func (w *worker) createPackageKey(tr *transfer, scheme string) (ephemeral []byte, err error) {
	s := tr.session
	tr.scheme = scheme
	switch scheme {
	case hsm.SchemeWhole:
		return nil, nil // each key gets its own
	case hsm.Scheme:
		if tr.ephemeralKey, ephemeral, err = w.ecPair(s, "P-521", false); err != nil {
			return nil, fmt.Errorf("ephemeral key: %w", err)
		}
	case hsm.SchemeRSA:
	default:
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("the scheme %q is unknown", scheme)}
	}
	// Extractable, because it must leave wrapped for each receiver; it may do nothing but wrap.
	tr.packageKey, err = w.lib.GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		sessionSecret(pkcs11.CKK_AES, hsm.UseWrap, attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, true)))
	if err != nil {
		return nil, fmt.Errorf("package key: %w", err)
	}
	return ephemeral, nil
}

// ecPair makes an EC key in the session that may only derive, and returns it with its point. The caller holds the lock.
func (w *worker) ecPair(s pkcs11.SessionHandle, curve string, extractable bool) (pkcs11.ObjectHandle, []byte, error) {
	public, private, err := w.generateIn(s, hsm.KeySpec{Type: "EC", Curve: curve, Usage: hsm.UseDerive, Extractable: extractable}, false)
	if err != nil {
		return 0, nil, err
	}
	o, err := w.readPublicKey(s, public)
	if err != nil {
		return 0, nil, err
	}
	k, err := pubkey.NewEC(pubkey.Params(curve), o.values[pkcs11.CKA_EC_POINT])
	if err != nil {
		return 0, nil, &hsm.Error{Code: hsm.Device, Detail: "the new key's point: " + err.Error()}
	}
	return private, k.Point(), nil
}

func (w *worker) address(a hsm.AddressArgs) (hsm.BytesReply, error) {
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return hsm.BytesReply{}, err
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	var blob []byte
	err = w.withWriteLock(func() (err error) {
		blob, err = w.wrapPackageKey(tr, a.Receiver)
		return err
	})
	return hsm.BytesReply{Bytes: blob}, failure("package key", err)
}

// wrapPackageKey wraps the package key so that only the receiver's token can open it. The caller holds the lock.
func (w *worker) wrapPackageKey(tr *transfer, to hsm.Receiver) (blob []byte, err error) {
	if tr.scheme == hsm.SchemeWhole {
		if tr.receiver != 0 {
			return nil, &hsm.Error{Code: hsm.BadInput, Detail: "such a package is for one receiver"}
		}
		tr.receiverSPKI = to.Transport
		tr.receiver, err = w.receiverKey(tr.session, to.Transport)
		return nil, err
	}
	if tr.ephemeralKey == 0 || tr.relayed && to.Context == nil {
		return w.wrapForRSA(tr.session, to.Transport, tr.packageKey)
	}
	kek, err := w.deriveKEK(tr.session, tr.ephemeralKey, to.Transport, to.Context, hsm.UseWrap)
	if err != nil {
		return nil, err
	}
	defer w.discard(tr.session, kek)
	blob, err = w.direct.wrapKey(tr.session, w.kwp(tr.session), kek, tr.packageKey, 64)
	if err != nil {
		return nil, fmt.Errorf("wrapping the package key: %w", err)
	}
	return blob, nil
}

func (w *worker) wrap(a hsm.WrapArgs) (hsm.WrapReply, error) {
	var reply hsm.WrapReply
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Keys) > hsm.MaxBatch {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.scheme == hsm.SchemeOwner {
		return w.wrapWithOwnerKey(tr, a.Keys)
	}
	reply.Keys = w.wrapKeys(tr, a.Keys)
	return reply, nil
}

func (w *worker) wrapKeys(tr *transfer, keys []hsm.Ref) (wrapped []hsm.Wrapped) {
	var kwp uint
	w.withWriteLock(func() error { kwp = w.kwp(tr.session); return nil })
	wrapped = make([]hsm.Wrapped, len(keys))
	w.forEachKey(tr, len(keys), func(w *worker, tr *transfer, i int) bool {
		var one hsm.Wrapped
		h, err := w.handleOf(keys[i])
		if err == nil {
			err = w.withReadLock(func() error {
				if err := w.checkCopyable(tr.session, h); err != nil {
					return err
				}
				if tr.scheme == hsm.SchemeWhole {
					one.Head, one.Blob, err = w.wrapRSAAES(tr.session, tr.receiver, tr.receiverSPKI, h)
					return err
				}
				var kek pkcs11.ObjectHandle
				if kek, one.Domain, err = w.wrapperOf(tr, h); err == nil {
					one.Blob, err = w.direct.wrapKey(tr.session, kwp, kek, h, hsm.MaxWrapped)
				}
				return err
			})
		}
		one.Err, _ = failure("", err).(*hsm.Error)
		wrapped[i] = one
		return err == nil
	})
	return wrapped
}
