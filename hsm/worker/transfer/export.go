package transfer

import (
	"fmt"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A Transfer is an export or import in progress: a session with a package key in it.
type Transfer struct {
	mu                   sync.Mutex // one batch at a time
	Serial               string
	Token                *tokens.OpenToken
	Session              pkcs11.SessionHandle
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

	InOneStep  bool // on import: wrappedPackageKey is unwrapped with each key
	InTwoSteps bool // in a self-test: it must not be

	domain    string              // of the token: see hsm.Token.In
	domainKey pkcs11.ObjectHandle // its key, once it was needed

	wrappingKey hsm.WrappingKey // with SchemeOwner

	listed           uint64               // on import: see hsm.Envelope
	objectsBefore    tokens.ObjectIndex   // on import: the objects that were on the token before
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

// TokenSerial returns the serial of the token on which the transfer runs.
func (tr *Transfer) TokenSerial() string { return tr.Serial }

// beginTransfer opens a session for a transfer and fills it; on failure nothing stays.
func beginTransfer(w *tokens.Worker, serial string, fill func(*Transfer) error) (uint64, error) {
	t, s, err := w.OpenSession(serial)
	if err != nil {
		return 0, err
	}
	tr := &Transfer{Serial: serial, Token: t, Session: s}
	w.Lib.TransferSessions.Store(s, true)
	if err := fill(tr); err != nil {
		closeTransferSession(w, t, s)
		return 0, p11.Failure("token "+serial, err)
	}
	return w.AddTransfer(tr), nil
}

func transferByID(w *tokens.Worker, session uint64) (*Transfer, error) {
	tr, ok := w.FindTransfer(session).(*Transfer)
	if !ok {
		return nil, &hsm.Error{Code: hsm.Stale, Detail: "the transfer is over"}
	}
	return tr, nil
}

func End(w *tokens.Worker, a hsm.EndArgs) (hsm.Empty, error) {
	if tr, ok := w.TakeTransfer(a.Session).(*Transfer); ok {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		closeTransferSession(w, tr.Token, tr.Session) // its package key goes with it
	}
	return hsm.Empty{}, nil
}

func Export(w *tokens.Worker, a hsm.ExportArgs) (hsm.ExportReply, error) {
	var reply hsm.ExportReply
	id, err := beginTransfer(w, a.Serial, func(tr *Transfer) error {
		tr.domain = a.Domain
		if err := checkAgreement(w, tr, a.Scheme); err != nil {
			return err
		}
		return w.WithWriteLock(func() (err error) {
			reply.Ephemeral, err = createPackageKey(w, tr, a.Scheme)
			return err
		})
	})
	reply.Session = id
	return reply, err
}

// checkAgreement ensures that others can open what a token wraps by ECDH. A backup may come before the first self-test.
func checkAgreement(w *tokens.Worker, tr *Transfer, scheme string) error {
	if scheme != hsm.Scheme || w.Profile.Complete || tr.Token.ECDHVerified.Load() {
		return nil
	}
	return w.WithSession(tr.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		_, _, err := ExportToPeer(w, &Transfer{Session: s}, scheme)
		t.ECDHVerified.Store(err == nil)
		return err
	})
}

// createPackageKey makes the package key of an export and, where the scheme takes one, an ephemeral key, and returns the latter's
// point. The caller holds the lock.
func createPackageKey(w *tokens.Worker, tr *Transfer, scheme string) (ephemeral []byte, err error) {
	s := tr.Session
	tr.scheme = scheme
	switch scheme {
	case hsm.SchemeWhole:
		return nil, nil // each key gets its own
	case hsm.Scheme:
		if tr.ephemeralKey, ephemeral, err = ECPair(w, s, "P-521", false); err != nil {
			return nil, fmt.Errorf("ephemeral key: %w", err)
		}
	case hsm.SchemeRSA:
	default:
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: fmt.Sprintf("the scheme %q is unknown", scheme)}
	}
	// Extractable, because it must leave wrapped for each receiver; it may do nothing but wrap.
	tr.packageKey, err = w.Lib.GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap, p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, true)))
	if err != nil {
		return nil, fmt.Errorf("package key: %w", err)
	}
	return ephemeral, nil
}

// ECPair makes an EC key in the session that may only derive, and returns it with its point. The caller holds the lock.
func ECPair(w *tokens.Worker, s pkcs11.SessionHandle, curve string, extractable bool) (pkcs11.ObjectHandle, []byte, error) {
	public, private, err := w.GenerateIn(s, hsm.KeySpec{Type: "EC", Curve: curve, Usage: hsm.UseDerive, Extractable: extractable}, false)
	if err != nil {
		return 0, nil, err
	}
	o, err := w.ReadPublicKey(s, public)
	if err != nil {
		return 0, nil, err
	}
	k, err := pubkey.NewEC(pubkey.Params(curve), o.Values[pkcs11.CKA_EC_POINT])
	if err != nil {
		return 0, nil, &hsm.Error{Code: hsm.Device, Detail: "the new key's point: " + err.Error()}
	}
	return private, k.Point(), nil
}

func Address(w *tokens.Worker, a hsm.AddressArgs) (hsm.BytesReply, error) {
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return hsm.BytesReply{}, err
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	var blob []byte
	err = w.WithWriteLock(func() (err error) {
		blob, err = wrapPackageKey(w, tr, a.Receiver)
		return err
	})
	return hsm.BytesReply{Bytes: blob}, p11.Failure("package key", err)
}

// wrapPackageKey wraps the package key so that only the receiver's token can open it. The caller holds the lock.
func wrapPackageKey(w *tokens.Worker, tr *Transfer, to hsm.Receiver) (blob []byte, err error) {
	if tr.scheme == hsm.SchemeWhole {
		if tr.receiver != 0 {
			return nil, &hsm.Error{Code: hsm.BadInput, Detail: "such a package is for one receiver"}
		}
		tr.receiverSPKI = to.Transport
		tr.receiver, err = receiverKey(w, tr.Session, to.Transport)
		return nil, err
	}
	if tr.ephemeralKey == 0 || tr.relayed && to.Context == nil {
		return wrapForRSA(w, tr.Session, to.Transport, tr.packageKey)
	}
	kek, err := deriveKEK(w, tr.Session, tr.ephemeralKey, to.Transport, to.Context, hsm.UseWrap)
	if err != nil {
		return nil, err
	}
	defer discard(w, tr.Session, kek)
	blob, err = w.Direct.WrapKey(tr.Session, w.KWP(tr.Session), kek, tr.packageKey, 64)
	if err != nil {
		return nil, fmt.Errorf("wrapping the package key: %w", err)
	}
	return blob, nil
}

func Wrap(w *tokens.Worker, a hsm.WrapArgs) (hsm.WrapReply, error) {
	var reply hsm.WrapReply
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Keys) > hsm.MaxBatch {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.scheme == hsm.SchemeOwner {
		return wrapWithOwnerKey(w, tr, a.Keys)
	}
	reply.Keys = WrapKeys(w, tr, a.Keys)
	return reply, nil
}

func WrapKeys(w *tokens.Worker, tr *Transfer, keys []hsm.Ref) (wrapped []hsm.Wrapped) {
	var kwp uint
	w.WithWriteLock(func() error { kwp = w.KWP(tr.Session); return nil })
	wrapped = make([]hsm.Wrapped, len(keys))
	forEachKey(w, tr, len(keys), func(w *tokens.Worker, tr *Transfer, i int) bool {
		var one hsm.Wrapped
		h, err := w.HandleOf(keys[i])
		if err == nil {
			err = w.WithReadLock(func() error {
				if err := checkCopyable(w, tr.Session, h); err != nil {
					return err
				}
				if tr.scheme == hsm.SchemeWhole {
					one.Head, one.Blob, err = wrapRSAAES(w, tr.Session, tr.receiver, tr.receiverSPKI, h)
					return err
				}
				var kek pkcs11.ObjectHandle
				if kek, one.Domain, err = wrapperOf(w, tr, h); err == nil {
					one.Blob, err = w.Direct.WrapKey(tr.Session, kwp, kek, h, hsm.MaxWrapped)
				}
				return err
			})
		}
		one.Err, _ = p11.Failure("", err).(*hsm.Error)
		wrapped[i] = one
		return err == nil
	})
	return wrapped
}
