package worker

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func (w *worker) importKeys(a hsm.ImportArgs) (hsm.OpenedReply, error) {
	transport, err := w.handleOf(a.Transport)
	if err != nil {
		return hsm.OpenedReply{}, err
	}
	if n := len(a.PackageKey); (n == 0) != (a.Scheme == hsm.SchemeWhole) || n > hsm.MaxPackageKey {
		return hsm.OpenedReply{}, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("package key of %d bytes", n)}
	}
	id, err := w.beginTransfer(a.Serial, func(tr *transfer) error {
		tr.domain = a.Domain
		tr.noSecrets = a.NoSecrets && w.profile.Networked
		if err := w.withWriteLock(func() error { return w.openPackageKey(tr, transport, a) }); err != nil {
			return err
		}
		tr.listed = a.Listed
		return w.noteExistingObjects(tr)
	})
	return hsm.OpenedReply{Session: id}, err
}

// noteExistingObjects lists the token, and notes the objects that an import need not store. A network HSM is not searched again if
// the caller has just made the latest listing, and this worker has written nothing since.
func (w *worker) noteExistingObjects(tr *transfer) error {
	tr.token.cacheLock.Lock()
	defer tr.token.cacheLock.Unlock()
	c := &tr.token.cache
	current := w.profile.Networked && tr.listed != 0 && tr.listed == c.reply.Generation && c.expected.isEmpty()
	if !current {
		if err := w.refreshListing(tr.token, tr.session, scanNew); err != nil {
			return err
		}
	}

	tr.wasComplete = w.profile.Overlooks && tr.token.cache.allObjectsComplete()
	tr.objectsBefore, tr.storedCompanions = tr.token.cache.clone(), map[companionID]bool{}
	return nil
}

// hasCompanion reports whether the token had an object when the import began, or has got it since. A certificate without an ID stands for
// that certificate under any ID.
func (tr *transfer) hasCompanion(b companionID) bool {
	value := []byte(b.value)
	public := value
	if b.class == pkcs11.CKO_CERTIFICATE {
		public = object{class: b.class, values: map[uint][]byte{pkcs11.CKA_VALUE: value}}.ownPairing().public
	}
	return tr.storedCompanions[b] || slices.ContainsFunc(tr.objectsBefore.lookup(byPublic(public)), func(h pkcs11.ObjectHandle) bool {
		o := tr.objectsBefore.objects[h]
		sameID := string(o.values[pkcs11.CKA_ID]) == b.id
		if o.class != pkcs11.CKO_CERTIFICATE {
			return o.class == b.class && sameID
		}
		return o.class == b.class && (sameID || b.id == "") && bytes.Equal(o.values[pkcs11.CKA_VALUE], value)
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

// openPackageKey unwraps the package key twice: once so that it opens private keys only, once for
// secret keys only. The token itself then refuses to open a private key's blob as readable data.
func (w *worker) openPackageKey(tr *transfer, transport pkcs11.ObjectHandle, a hsm.ImportArgs) error {
	switch a.Scheme {
	case hsm.SchemeRSA:
		return w.openRSAPackageKey(tr, transport, a.PackageKey)
	case hsm.SchemeWhole:
		tr.scheme, tr.transport = a.Scheme, transport
		return nil // each key has its own
	}

	tr.allowReopening(func() error { return w.openPackageKey(tr, transport, a) })
	kek, err := w.deriveKEK(tr.session, transport, a.Ephemeral, a.Context, hsm.UseUnwrap)
	if err != nil {
		return err
	}
	defer w.discard(tr.session, kek)
	return w.unwrapPackageKey(tr, mechanism(w.kwp(tr.session), nil), kek, a.PackageKey)
}

func (w *worker) unwrapPackageKey(tr *transfer, by []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, packageKey []byte) (err error) {
	unwrap := func(more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
		a := sessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, attr(pkcs11.CKA_EXTRACTABLE, false))
		return w.unwrapAES(tr.session, by, kek, packageKey, append(a, more...))
	}

	tr.packageKey, err = w.confinedTo(tr, pkcs11.CKO_PRIVATE_KEY, unwrap)
	if err == nil && !tr.noSecrets {
		tr.packageKeyForSecrets, err = w.confinedTo(tr, pkcs11.CKO_SECRET_KEY, unwrap)
	}
	if err != nil {
		return explain(err, hsm.BadWrapped, "package key", "it is not for this slot's transport key, or was changed on the way: ")
	}
	return nil
}

func (w *worker) unwrap(a hsm.UnwrapArgs) (hsm.UnwrapReply, error) {
	var reply hsm.UnwrapReply
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return reply, err
	}
	if len(a.Keys) > hsm.MaxBatch || len(a.Challenge) < 16 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch, or a challenge that is too short"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.scheme == hsm.SchemeOwner {
		return w.unwrapWithOwnerKey(tr, a, true), nil
	}
	if e := (&journalEntry{Token: tr.serial, Importing: true}); tr.wasComplete && w.lib.journal.add(e) == nil { // otherwise nothing is swept
		defer w.lib.journal.end(e, true)
	}
	reply.Keys = w.importAll(tr, a.Keys, a.Challenge)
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
	kt, ok := keyTypeOf(k.Type)
	if _, secret := secretTypeOf(kt); !ok || (k.Class == hsm.SecretKey) != secret {
		return &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("%s key of type %q", k.Class, k.Type)}
	}
	if k.Class == hsm.PrivateKey {
		if err := checkCopyableType(kt); err != nil {
			return err
		}
		if !fits(k.Public, k.Type, k.Curve) {
			return bad("the public key does not fit the key's type")
		}
	}
	if k.Class == hsm.SecretKey && len(k.Check) == 0 {
		return bad("a secret key without a check value cannot be proved")
	}
	return checkNames(k)
}

// checkNames refuses names and certificates that no token has.
func checkNames(k hsm.Incoming) error {
	bad := func(what string) error { return &hsm.Error{Code: hsm.BadInput, Detail: what} }
	if max(len(k.ID), len(k.Label), len(k.PublicStored.ID), len(k.PublicStored.Label)) > hsm.MaxName || len(k.Subject) > hsm.MaxCertificate {
		return bad("ID, label or subject too long")
	}
	for _, c := range k.Certificates {
		if !isSequence(c.DER) || len(c.DER) > hsm.MaxCertificate || max(len(c.ID), len(c.Label)) > hsm.MaxName {
			return bad("a certificate that is none or too large, or has names that are too long")
		}
	}
	return nil
}
