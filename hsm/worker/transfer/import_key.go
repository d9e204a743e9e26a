// This file imports one wrapped key. The key is first unwrapped as a session object, where it proves its identity: a private key
// by a signature, a secret key by its check value (identify_secret.go). Then its companions are stored, which are its certificates
// and its public key object, and the key itself comes last. So a wrong key never reaches the token, and no program finds a key
// whose companions are missing.

package worker

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// importOne imports a key with its companions. It returns the new objects. After a failure, it removes them.
func (w *worker) importOne(tr *transfer, k hsm.Incoming, challenge []byte) (arrived hsm.Arrived, made []createdObject, err error) {
	tr.addedCompanions = nil
	undo := func(err error) (hsm.Arrived, []createdObject, error) {
		return hsm.Arrived{}, nil, w.undoImport(tr, made, err)
	}

	if err := w.checkRestrictions(k); err != nil {
		return undo(err)
	}

	sessionKey, proof, err := w.unwrapAndProve(tr, k, challenge)
	if err != nil {
		return undo(err)
	}

	arrived.Proof = proof
	discard := func() error { return w.lib.DestroyObject(tr.session, sessionKey) }

	// Keep the session object if it will be copied to the token. In SoftHSM, a copy cannot get rules such as CKA_MODIFIABLE=false.
	if w.lib.dropsProtection.Load() || (w.profile.Copies && k.Rules == 0) {
		defer w.withWriteLock(discard)
	} else {
		w.withWriteLock(discard) // the key will be unwrapped again, and a small device needs the room
		sessionKey = 0
	}

	tr.mayBeStored = true
	if made, err = w.storeAll(tr, k, sessionKey); err != nil {
		return undo(err)
	}

	if k.Usage&hsm.UseSign != 0 && mayProve(k.Key) {
		if arrived.Proof, err = w.proveKey(tr, made[0].handle, k, challenge); err != nil {
			return undo(err)
		}
		arrived.Final = true
	}
	return arrived, made, nil
}

// undoImport removes the objects of a key whose import has failed with err.
func (w *worker) undoImport(tr *transfer, made []createdObject, err error) error {
	for _, key := range tr.addedCompanions { // the next key may need the same certificate
		delete(tr.storedCompanions, key)
	}
	return notRemoved(err, w.withWriteLock(func() error { return w.lib.removeAll(tr.session, made) }))
}

// storeAll stores the companions of a verified key, and then the key. sessionKey is the session object to copy, or 0. It returns
// the new objects, with the key first, even after an error.
func (w *worker) storeAll(tr *transfer, k hsm.Incoming, sessionKey pkcs11.ObjectHandle) ([]createdObject, error) {
	certificates, err := w.storeCompanions(tr, hsm.Incoming{Key: hsm.Key{ID: k.ID}, Certificates: k.Certificates})
	if err != nil {
		return certificates, err
	}
	var public []createdObject
	storePublic := func() (err error) {
		if public, err = w.storeCompanions(tr, hsm.Incoming{Key: k.Key}); err != nil {
			return nameRestrictions(err, hsm.Key{Rules: k.PublicStored.Rules})
		}
		return nil
	}

	// The public key comes first, unless the module may add one itself when it unwraps the private key.
	adds, known := w.lib.addsPublicKey()
	publicLast := adds && sessionKey == 0
	if !publicLast {
		err = storePublic()
		publicLast = !known && refusesTemplate(err) // a module that adds it may refuse any other
		if err != nil && !publicLast {
			return certificates, err
		}
	}

	final, err := w.storeKey(tr, k, sessionKey)
	switch {
	case err != nil:
		err = nameRestrictions(err, k.Key)
	case len(final) > 1: // the module has added a public key object, so remove ours
		err = w.withWriteLock(func() error { return w.lib.removeAll(tr.session, public) })
		public = nil
	case publicLast:
		err = storePublic()
	}
	return slices.Concat(final, certificates, public), err
}

// checkRestrictions refuses a key whose restrictions the module is known to lose.
func (w *worker) checkRestrictions(k hsm.Incoming) error {
	switch {
	case len(k.Mechanisms) > 0 && w.profile.NoMechanisms:
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it is restricted to some mechanisms (CKA_ALLOWED_MECHANISMS), which this module does not keep"}
	case k.Rules&hsm.NotDestroyable != 0 && w.profile.Terse:
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it is protected from destruction (CKA_DESTROYABLE), which this module does not keep"}
	}
	return nil
}

// nameRestrictions adds advice to the refusal of a key that has restrictions. They are the likely cause, because the module has
// just taken the same key without them.
func nameRestrictions(err error, k hsm.Key) error {
	var names []string
	for _, a := range append(only(usageAndMechanisms(k, 0), pkcs11.CKA_ALLOWED_MECHANISMS), rules(k.Rules)...) {
		names = append(names, attributeName(a.Type))
	}
	e := failure("", err).(*hsm.Error)
	if len(names) > 0 && (refusesTemplate(e) || returned(e, pkcs11.CKR_GENERAL_ERROR)) {
		e.Advice = "The module may not support the restrictions of this key, which Keyferry never removes: " + strings.Join(names, ", ")
	}
	return e
}

// unwrapAndProve unwraps a key as a temporary object, and verifies its identity. It destroys a key that fails.
func (w *worker) unwrapAndProve(tr *transfer, k hsm.Incoming, challenge []byte) (h pkcs11.ObjectHandle, proof []byte, err error) {
	err = w.withWriteLock(func() (err error) {
		h, err = w.unwrapTemporary(tr, k)
		return err
	})
	if err != nil {
		return 0, nil, err
	}

	// A module may take the type from the blob instead of the template.
	err = w.withReadLock(func() error { return w.checkCopyable(tr.session, h) })
	if err == nil {
		proof, err = w.proveKey(tr, h, k, challenge)
	}
	if err != nil {
		err = notRemoved(err, w.withWriteLock(func() error { return w.lib.DestroyObject(tr.session, h) }))
	}
	return h, proof, err
}

// unwrapTemporary unwraps a key as a session object that may sign. If the module refuses, it tries a package key without
// CKA_UNWRAP_TEMPLATE, then CKM_RSA_AES_KEY_WRAP, and then a temporary token object. The caller holds worker.lock for writing.
func (w *worker) unwrapTemporary(tr *transfer, k hsm.Incoming) (h pkcs11.ObjectHandle, err error) {
	unwrap := func(token bool) error {
		c, err := w.prepareUnwrap(tr, unrestricted(k), token, hsm.UseSign)
		if err != nil {
			return err
		}
		c.copyOf = k.ID
		c.originalUsage = k.Usage
		if token {
			c.template = with(without(c.template, pkcs11.CKA_ID), temporaryLabel)
		}
		h, err = firstHandle(w.unwrapBy(tr, c))
		return err
	}

	toSession := func() error { return unwrap(false) }

	err = toSession()
	err = w.retryUnconfined(tr, err, toSession)

	triesOneStep := err != nil && !isTransient(err) && w.mayUseOneStep(tr)
	if triesOneStep {
		tr.inOneStep = true
		err = toSession()
	}
	if refusesTemplate(err) && tr.inOneStep && !w.lib.dropsProtection.Load() { // the token may have no session objects
		err = unwrap(true)
	}
	if triesOneStep && err != nil {
		tr.inOneStep = false
	}

	if err != nil && pubkey.IsMLDSA(k.Type) && w.lacksMLDSA(tr.session) {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: noMLDSA}
	}
	return h, err
}

func (w *worker) proveKey(tr *transfer, h pkcs11.ObjectHandle, k hsm.Incoming, challenge []byte) ([]byte, error) {
	if k.Class == hsm.SecretKey {
		return w.proveSecret(tr, h, k)
	}
	return w.prove(tr.session, h, k.Key, challenge)
}

// unrestricted returns k without CKA_ALLOWED_MECHANISMS and without rules, so that it can prove its identity by any mechanism, and
// can be copied and destroyed.
func unrestricted(k hsm.Incoming) hsm.Incoming {
	k.Mechanisms = nil
	k.Rules = 0
	return k
}

// storeKey puts a verified key on the token, with its real usages. It copies sessionKey, or unwraps the key once more if that is
// 0. A module that ignores protective attributes in C_UnwrapKey must copy the corrected session object. Otherwise the key would be
// readable on the token for a moment, and forever after a crash or if its rules forbid the correction.
func (w *worker) storeKey(tr *transfer, k hsm.Incoming, sessionKey pkcs11.ObjectHandle) (final []createdObject, err error) {
	err = w.withWriteLock(func() error {
		c, err := w.prepareUnwrap(tr, k, true, k.Usage)
		switch {
		case err != nil:
		case sessionKey == 0:
			final, err = w.unwrapToToken(tr, k, c)
		default:
			final, err = w.copyToToken(tr, k, sessionKey, c)
		}
		if err != nil {
			return err
		}
		return w.checkListable(tr.session, final[0].handle)
	})

	return final, err
}

// unwrapToToken stores a key by unwrapping it. If the module unwraps only to session objects, it unwraps one and copies that. The
// caller holds worker.lock.
func (w *worker) unwrapToToken(tr *transfer, k hsm.Incoming, c creation) ([]createdObject, error) {
	final, refusal := w.unwrapBy(tr, c)
	if !refusesTemplate(refusal) {
		return final, refusal
	}

	original, err := w.unwrapToSession(tr, unrestricted(k), k.Usage)
	if err != nil {
		return nil, refusal
	}
	defer w.lib.DestroyObject(tr.session, original)

	final, err = w.copyToToken(tr, k, original, c)
	if err != nil && !isTransient(err) {
		return nil, refusal
	}
	return final, err
}

// copyToToken copies the session key original to the token, with the attributes that the call unwrapped would have given it. The
// caller holds worker.lock.
func (w *worker) copyToToken(tr *transfer, k hsm.Incoming, original pkcs11.ObjectHandle, unwrapped creation) (_ []createdObject, err error) {
	if len(k.Mechanisms) > 0 { // a copy cannot be given CKA_ALLOWED_MECHANISMS, so it must inherit that
		unruled := k
		unruled.Rules = 0
		if original, err = w.unwrapToSession(tr, unruled, k.Usage); err != nil {
			return nil, err
		}
		defer w.lib.DestroyObject(tr.session, original)
	}

	a := append(usageOf(classOf(k.Class), k.Usage), attr(pkcs11.CKA_TOKEN, true))
	if !w.lib.wellBehaved || tr.inOneStep { // the original has a temporary ID and label
		a = append(a, attr(pkcs11.CKA_ID, k.ID), attr(pkcs11.CKA_LABEL, k.Label))
	}
	if k.Rules&hsm.NotPrivate != 0 {
		a = append(a, attr(pkcs11.CKA_PRIVATE, false))
	}

	c := w.lib.copyCall(tr.session, original, append(a, rules(k.Rules)...))
	c.original = unwrapped.template
	c.identity = unwrapped.identity
	return w.lib.create(tr.session, c)
}

// unwrapToSession unwraps a key as a session object. The caller holds worker.lock.
func (w *worker) unwrapToSession(tr *transfer, k hsm.Incoming, u hsm.Usage) (pkcs11.ObjectHandle, error) {
	c, err := w.prepareUnwrap(tr, k, false, u)
	if err != nil {
		return 0, err
	}
	return firstHandle(w.unwrapBy(tr, c))
}

func (w *worker) unwrapBy(tr *transfer, c creation) ([]createdObject, error) {
	made, err := w.lib.create(tr.session, c)
	if err != nil {
		return nil, explain(err, hsm.BadWrapped, "", "") // modules use many different errors for a wrapped key that they cannot decrypt
	}
	return made, nil
}

// prepareUnwrap returns the C_UnwrapKey call for a key, with a complete template. token is its CKA_TOKEN, and u its usages. The
// caller holds worker.lock.
func (w *worker) prepareUnwrap(tr *transfer, k hsm.Incoming, token bool, u hsm.Usage) (c creation, err error) {
	if k.Type == pubkey.Ed25519 && w.profile.NoEdwards {
		return c, &hsm.Error{Code: hsm.Unsupported, Detail: "it cannot unwrap Ed25519 keys: use another module on this node, such as SoftHSM 2.7"}
	}

	class := classOf(k.Class)
	kt, _ := keyTypeOf(k.Type)
	a := attributes{
		attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_KEY_TYPE, kt), attr(pkcs11.CKA_TOKEN, token),
		attr(pkcs11.CKA_PRIVATE, k.Rules&hsm.NotPrivate == 0), attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_EXTRACTABLE, k.Extractable),
		attr(pkcs11.CKA_ID, k.ID), attr(pkcs11.CKA_LABEL, k.Label),
	}
	a = append(a, usageAndMechanisms(k.Key, u)...)
	if !w.profile.NoDates {
		a = append(a, dates(k.Start, k.End)...)
	}

	protected, err := w.arrivesInDomain(tr, k)
	if err != nil {
		return c, err
	}
	if protected {
		a = append(a, attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true))
	}

	implied, err := algorithmAttributes(k)
	if err != nil {
		return c, err
	}

	if w.profile.Terse {
		if k.Class == hsm.SecretKey {
			return c, &hsm.Error{Code: hsm.Unsupported, Detail: "secret keys cannot prove themselves in this HSM"}
		}
		a = append(a, implied...)
	}

	if k.Class == hsm.PrivateKey {
		if len(k.Subject) > 0 {
			a = append(a, attr(pkcs11.CKA_SUBJECT, k.Subject))
		}
		if w.profile.ECPoint != 0 && k.Type == "EC" {
			public, err := pubkey.Parse(k.Public)
			if err != nil {
				return c, &hsm.Error{Code: hsm.BadInput, Detail: "public key: " + err.Error()}
			}
			// Not in DER: NSS wraps the key with these bytes as its point, and other modules would refuse it.
			a = append(a, attr(w.profile.ECPoint, public.Point()))
		}
	}

	by, kek, blob := w.unwrapArguments(tr, k)
	c = w.lib.unwrapCall(tr.session, by, kek, blob, append(a, rules(k.Rules)...))
	c.implied = implied
	c.identity = slices.Concat(k.Public, k.Check)
	c.public = only(a, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	if k.PublicObject {
		c.public = append(usageOf(pkcs11.CKO_PUBLIC_KEY, k.PublicUsage), attr(pkcs11.CKA_ID, k.PublicStored.ID), attr(pkcs11.CKA_LABEL, k.PublicStored.Label))
	}
	return c, nil
}

// usageAndMechanisms returns the attributes for the usages u, and the key's CKA_ALLOWED_MECHANISMS if it has any.
func usageAndMechanisms(k hsm.Key, u hsm.Usage) attributes {
	a := usageOf(classOf(k.Class), u)
	if len(k.Mechanisms) > 0 {
		var b []byte
		for _, m := range k.Mechanisms {
			b = binary.NativeEndian.AppendUint64(b, uint64(m))
		}
		a = append(a, attr(pkcs11.CKA_ALLOWED_MECHANISMS, b))
	}
	return a
}

// mayProve reports whether a key's CKA_ALLOWED_MECHANISMS permits the signature or MAC by which it proves its identity.
func mayProve(k hsm.Key) bool {
	if len(k.Mechanisms) == 0 {
		return true
	}
	if k.Class == hsm.SecretKey {
		kt, _ := keyTypeOf(k.Type)
		t, _ := secretTypeOf(kt)
		return slices.Contains(k.Mechanisms, uint32(t.mac))
	}
	m, _, err := hsm.ProofInput(k, []byte("any"))
	return err == nil && k.Allows(m)
}

func classOf(c hsm.Class) uint {
	if c == hsm.SecretKey {
		return pkcs11.CKO_SECRET_KEY
	}
	return pkcs11.CKO_PRIVATE_KEY
}
