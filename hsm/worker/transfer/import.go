package transfer

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

func Import(w *tokens.Worker, a hsm.ImportArgs) (hsm.OpenedReply, error) {
	transport, err := w.HandleOf(a.Transport)
	if err != nil {
		return hsm.OpenedReply{}, err
	}
	if n := len(a.PackageKey); (n == 0) != (a.Scheme == hsm.SchemeWhole) || n > hsm.MaxPackageKey {
		return hsm.OpenedReply{}, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("package key of %d bytes", n)}
	}
	id, err := beginTransfer(w, a.Serial, func(tr *Transfer) error {
		tr.domain = a.Domain
		tr.noSecrets = a.NoSecrets && w.Profile.Networked
		if err := w.WithWriteLock(func() error { return OpenPackageKey(w, tr, transport, a) }); err != nil {
			return err
		}
		tr.listed = a.Listed
		return noteExistingObjects(w, tr)
	})
	return hsm.OpenedReply{Session: id}, err
}

// noteExistingObjects lists the token, and notes the objects that an import need not store. A network HSM is not searched again if
// the caller has just made the latest listing, and this worker has written nothing since.
func noteExistingObjects(w *tokens.Worker, tr *Transfer) error {
	tr.Token.CacheLock.Lock()
	defer tr.Token.CacheLock.Unlock()
	c := &tr.Token.Cache
	current := w.Profile.Networked && tr.listed != 0 && tr.listed == c.Reply.Generation && c.Expected.IsEmpty()
	if !current {
		if err := w.RefreshListing(tr.Token, tr.Session, tokens.ScanNew); err != nil {
			return err
		}
	}

	tr.wasComplete = w.Profile.Overlooks && tr.Token.Cache.AllObjectsComplete()
	tr.objectsBefore, tr.storedCompanions = tr.Token.Cache.Clone(), map[companionID]bool{}
	return nil
}

// hasCompanion reports whether the token had an object when the import began, or has got it since. A certificate without an ID stands for
// that certificate under any ID.
func (tr *Transfer) hasCompanion(b companionID) bool {
	value := []byte(b.value)
	public := value
	if b.class == pkcs11.CKO_CERTIFICATE {
		public = p11.Object{Class: b.class, Values: map[uint][]byte{pkcs11.CKA_VALUE: value}}.OwnPairing().Public
	}
	return tr.storedCompanions[b] || slices.ContainsFunc(tr.objectsBefore.Lookup(tokens.ByPublic(public)), func(h pkcs11.ObjectHandle) bool {
		o := tr.objectsBefore.Objects[h]
		sameID := string(o.Values[pkcs11.CKA_ID]) == b.id
		if o.Class != pkcs11.CKO_CERTIFICATE {
			return o.Class == b.class && sameID
		}
		return o.Class == b.class && (sameID || b.id == "") && bytes.Equal(o.Values[pkcs11.CKA_VALUE], value)
	})
}

// A companionID tells public key objects and certificates apart.
type companionID struct {
	class     uint
	id, value string
}

func newCompanionID(class uint, id, value []byte) companionID {
	return companionID{class, string(id), string(value)}
}

// OpenPackageKey unwraps the package key twice: once so that it opens private keys only, once for
// secret keys only. The token itself then refuses to open a private key's blob as readable data.
func OpenPackageKey(w *tokens.Worker, tr *Transfer, transport pkcs11.ObjectHandle, a hsm.ImportArgs) error {
	switch a.Scheme {
	case hsm.SchemeRSA:
		return openRSAPackageKey(w, tr, transport, a.PackageKey)
	case hsm.SchemeWhole:
		tr.scheme, tr.transport = a.Scheme, transport
		return nil // each key has its own
	}

	tr.allowReopening(func() error { return OpenPackageKey(w, tr, transport, a) })
	kek, err := deriveKEK(w, tr.Session, transport, a.Ephemeral, a.Context, hsm.UseUnwrap)
	if err != nil {
		return err
	}
	defer discard(w, tr.Session, kek)
	return unwrapPackageKey(w, tr, p11.Mechanism(w.KWP(tr.Session), nil), kek, a.PackageKey)
}

func unwrapPackageKey(w *tokens.Worker, tr *Transfer, by []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, packageKey []byte) (err error) {
	unwrap := func(more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
		a := p11.SessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, p11.Attr(pkcs11.CKA_EXTRACTABLE, false))
		return unwrapAES(w, tr.Session, by, kek, packageKey, append(a, more...))
	}

	tr.packageKey, err = confinedTo(w, tr, pkcs11.CKO_PRIVATE_KEY, unwrap)
	if err == nil && !tr.noSecrets {
		tr.packageKeyForSecrets, err = confinedTo(w, tr, pkcs11.CKO_SECRET_KEY, unwrap)
	}
	if err != nil {
		return p11.Explain(err, hsm.BadWrapped, "package key", "it is not for this slot's transport key, or was changed on the way: ")
	}
	return nil
}

func Unwrap(w *tokens.Worker, a hsm.UnwrapArgs) (hsm.UnwrapReply, error) {
	var reply hsm.UnwrapReply
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Keys) > hsm.MaxBatch || len(a.Challenge) < 16 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch, or a challenge that is too short"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.scheme == hsm.SchemeOwner {
		return unwrapWithOwnerKey(w, tr, a, true), nil
	}
	if e := (&p11.JournalEntry{Token: tr.Serial, Importing: true}); tr.wasComplete && w.Lib.Journal.Add(e) == nil { // otherwise nothing is swept
		defer w.Lib.Journal.End(e, true)
	}
	reply.Keys = importAll(w, tr, a.Keys, a.Challenge)
	return reply, nil
}

// checkIncoming refuses what a module must never see: miekg/pkcs11 panics on empty input, and modules
// are not all careful with lengths.
func checkIncoming(k hsm.Incoming) error {
	bad := func(what string) error { return &hsm.Error{Code: hsm.BadInput, Detail: what} }
	if n := len(k.Blob); n < 16 || n > hsm.MaxWrapped || n%8 != 0 {
		return &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("%d bytes is no length of an RFC 5649 blob", n)}
	}
	if len(k.Mechanisms) > hsm.MaxMechanisms {
		return bad("too many allowed mechanisms")
	}
	kt, ok := tokens.KeyTypeOf(k.Type)
	if _, secret := tokens.SecretTypeOf(kt); !ok || (k.Class == hsm.SecretKey) != secret {
		return &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("%s key of type %q", k.Class, k.Type)}
	}
	if k.Class == hsm.PrivateKey {
		if err := checkCopyableType(kt); err != nil {
			return err
		}
		if !p11.PublicKeyFits(k.Public, k.Type, k.Curve) {
			return bad("the public key does not fit the key's type")
		}
	}
	if k.Class == hsm.SecretKey && len(k.Check) == 0 {
		return bad("a secret key without a check value cannot be proved")
	}
	return keymgmt.CheckNames(k)
}
