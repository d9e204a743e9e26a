// This file imports one wrapped key. The key is first unwrapped as a session object, where it proves its identity: a private key
// by a signature, a secret key by its check value (tokens/identify_secret.go). Then its companions are stored, which are its certificates
// and its public key object, and the key itself comes last. So a wrong key never reaches the token, and no program finds a key
// whose companions are missing.

package transfer

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// importOne imports a key with its companions. It returns the new objects. After a failure, it removes them.
func importOne(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) (arrived hsm.Arrived, made []p11.CreatedObject, err error) {
	tr.addedCompanions = nil
	undo := func(err error) (hsm.Arrived, []p11.CreatedObject, error) {
		return hsm.Arrived{}, nil, undoImport(w, tr, made, err)
	}

	if err := checkRestrictions(w, k); err != nil {
		return undo(err)
	}

	sessionKey, proof, err := UnwrapAndProve(w, tr, k, challenge)
	if err != nil {
		return undo(err)
	}

	arrived.Proof = proof
	discard := func() error { return w.Lib.DestroyObject(tr.Session, sessionKey) }

	// Keep the session object if it will be copied to the token. In SoftHSM, a copy cannot get rules such as CKA_MODIFIABLE=false.
	if w.Lib.DropsProtection.Load() || (w.Profile.Copies && k.Rules == 0) {
		defer w.WithWriteLock(discard)
	} else {
		w.WithWriteLock(discard) // the key will be unwrapped again, and a small device needs the room
		sessionKey = 0
	}

	tr.mayBeStored = true
	if made, err = storeAll(w, tr, k, sessionKey); err != nil {
		return undo(err)
	}

	if k.Usage&hsm.UseSign != 0 && mayProve(k.Key) {
		if arrived.Proof, err = proveKey(w, tr, made[0].Handle, k, challenge); err != nil {
			return undo(err)
		}
		arrived.Final = true
	}
	return arrived, made, nil
}

// undoImport removes the objects of a key whose import has failed with err.
func undoImport(w *tokens.Worker, tr *Transfer, made []p11.CreatedObject, err error) error {
	for _, key := range tr.addedCompanions { // the next key may need the same certificate
		delete(tr.storedCompanions, key)
	}
	return p11.NotRemoved(err, w.WithWriteLock(func() error { return w.Lib.RemoveAll(tr.Session, made) }))
}

// storeAll stores the companions of a verified key, and then the key. sessionKey is the session object to copy, or 0. It returns
// the new objects, with the key first, even after an error.
func storeAll(w *tokens.Worker, tr *Transfer, k hsm.Incoming, sessionKey pkcs11.ObjectHandle) ([]p11.CreatedObject, error) {
	certificates, err := storeCompanions(w, tr, hsm.Incoming{Key: hsm.Key{ID: k.ID, Public: k.Public}, Certificates: k.Certificates})
	if err != nil {
		return certificates, err
	}
	var public []p11.CreatedObject
	storePublic := func() (err error) {
		if public, err = storeCompanions(w, tr, hsm.Incoming{Key: k.Key}); err != nil {
			return nameRestrictions(err, hsm.Key{Rules: k.PublicStored.Rules})
		}
		return nil
	}

	// The public key comes first, unless the module may add one itself when it unwraps the private key.
	adds, known := w.Lib.AddsPublicKey()
	publicLast := adds && sessionKey == 0
	if !publicLast {
		err = storePublic()
		publicLast = !known && p11.RefusesTemplate(err) // a module that adds it may refuse any other
		if err != nil && !publicLast {
			return certificates, err
		}
	}

	final, err := storeKey(w, tr, k, sessionKey)
	switch {
	case err != nil:
		err = nameRestrictions(err, k.Key)
	case len(final) > 1: // the module has added a public key object, so remove ours
		err = w.WithWriteLock(func() error { return w.Lib.RemoveAll(tr.Session, public) })
		public = nil
	case publicLast:
		err = storePublic()
	}
	return slices.Concat(final, certificates, public), err
}

// checkRestrictions refuses a key whose restrictions the module is known to lose.
func checkRestrictions(w *tokens.Worker, k hsm.Incoming) error {
	switch {
	case len(k.Mechanisms) > 0 && w.Profile.NoMechanisms:
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it is restricted to some mechanisms (CKA_ALLOWED_MECHANISMS), which this module does not keep"}
	case k.Rules&hsm.NotDestroyable != 0 && w.Profile.Terse:
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it is protected from destruction (CKA_DESTROYABLE), which this module does not keep"}
	}
	return nil
}

// nameRestrictions adds advice to the refusal of a key that has restrictions. They are the likely cause, because the module has
// just taken the same key without them.
func nameRestrictions(err error, k hsm.Key) error {
	var names []string
	for _, a := range append(p11.Only(usageAndMechanisms(k, 0), pkcs11.CKA_ALLOWED_MECHANISMS), p11.AttributesOfRules(k.Rules)...) {
		names = append(names, p11.AttributeName(a.Type))
	}
	e := p11.Failure("", err).(*hsm.Error)
	if len(names) > 0 && (p11.RefusesTemplate(e) || p11.Returned(e, pkcs11.CKR_GENERAL_ERROR)) {
		e.Advice = "The module may not support the restrictions of this key, which Keyferry never removes: " + strings.Join(names, ", ")
	}
	return e
}

// UnwrapAndProve unwraps a key as a temporary object, and verifies its identity. It destroys a key that fails.
func UnwrapAndProve(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) (h pkcs11.ObjectHandle, proof []byte, err error) {
	err = w.WithWriteLock(func() (err error) {
		h, err = unwrapTemporary(w, tr, k)
		return err
	})
	if err != nil {
		return 0, nil, err
	}

	// A module may take the type from the blob instead of the template.
	err = w.WithReadLock(func() error { return checkCopyable(w, tr.Session, h) })
	if err == nil {
		proof, err = proveKey(w, tr, h, k, challenge)
	}
	if err != nil {
		err = p11.NotRemoved(err, w.WithWriteLock(func() error { return w.Lib.DestroyObject(tr.Session, h) }))
	}
	return h, proof, err
}

// unwrapTemporary unwraps a key as a session object that may sign. If the module refuses, it tries a package key without
// CKA_UNWRAP_TEMPLATE, then CKM_RSA_AES_KEY_WRAP, and then a temporary token object. The caller holds Worker.Lock for writing.
func unwrapTemporary(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (h pkcs11.ObjectHandle, err error) {
	unwrap := func(token bool) error {
		c, err := prepareUnwrap(w, tr, unrestricted(k), token, hsm.UseSign)
		if err != nil {
			return err
		}
		c.CopyOf = k.ID
		c.OriginalUsage = k.Usage
		if token {
			c.Template = p11.With(p11.Without(c.Template, pkcs11.CKA_ID), p11.TemporaryLabel)
		}
		h, err = p11.FirstHandle(unwrapBy(w, tr, c))
		return err
	}

	toSession := func() error { return unwrap(false) }

	err = toSession()
	err = retryUnconfined(w, tr, err, toSession)

	triesOneStep := err != nil && !p11.IsTransient(err) && mayUseOneStep(w, tr)
	if triesOneStep {
		tr.InOneStep = true
		err = toSession()
	}
	if p11.RefusesTemplate(err) && tr.InOneStep && !w.Lib.DropsProtection.Load() { // the token may have no session objects
		err = unwrap(true)
	}
	if triesOneStep && err != nil {
		tr.InOneStep = false
	}

	if err != nil && pubkey.IsMLDSA(k.Type) && w.LacksMLDSA(tr.Session) {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: tokens.NoMLDSA}
	}
	return h, err
}

func proveKey(w *tokens.Worker, tr *Transfer, h pkcs11.ObjectHandle, k hsm.Incoming, challenge []byte) ([]byte, error) {
	if k.Class == hsm.SecretKey {
		return proveSecret(w, tr, h, k)
	}
	return w.Prove(tr.Session, h, k.Key, challenge)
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
func storeKey(w *tokens.Worker, tr *Transfer, k hsm.Incoming, sessionKey pkcs11.ObjectHandle) (final []p11.CreatedObject, err error) {
	err = w.WriterOf(p11.CallUnwrap, p11.ClassOf(k.Class)).WithWriteLock(func() error {
		c, err := prepareUnwrap(w, tr, k, true, k.Usage)
		switch {
		case err != nil:
		case sessionKey == 0:
			final, err = unwrapToToken(w, tr, k, c)
		default:
			final, err = copyToToken(w, tr, k, sessionKey, c)
		}
		if err != nil {
			return err
		}
		return keymgmt.CheckListable(w, tr.Session, final[0].Handle)
	})

	return final, err
}

// unwrapToToken stores a key by unwrapping it. If the module unwraps only to session objects, it unwraps one and copies that. The
// caller holds Worker.Lock.
func unwrapToToken(w *tokens.Worker, tr *Transfer, k hsm.Incoming, c p11.Creation) ([]p11.CreatedObject, error) {
	final, refusal := unwrapBy(w, tr, c)
	if !p11.RefusesTemplate(refusal) {
		return final, refusal
	}

	original, err := unwrapToSession(w, tr, unrestricted(k), k.Usage)
	if err != nil {
		return nil, refusal
	}
	defer w.Lib.DestroyObject(tr.Session, original)

	final, err = copyToToken(w, tr, k, original, c)
	if err != nil && !p11.IsTransient(err) {
		return nil, refusal
	}
	return final, err
}

// copyToToken copies the session key original to the token, with the attributes that the call unwrapped would have given it. The
// caller holds Worker.Lock.
func copyToToken(w *tokens.Worker, tr *Transfer, k hsm.Incoming, original pkcs11.ObjectHandle, unwrapped p11.Creation) (_ []p11.CreatedObject, err error) {
	if len(k.Mechanisms) > 0 { // a copy cannot be given CKA_ALLOWED_MECHANISMS, so it must inherit that
		unruled := k
		unruled.Rules = 0
		if original, err = unwrapToSession(w, tr, unruled, k.Usage); err != nil {
			return nil, err
		}
		defer w.Lib.DestroyObject(tr.Session, original)
	}

	a := append(p11.UsageOf(p11.ClassOf(k.Class), k.Usage), p11.Attr(pkcs11.CKA_TOKEN, true))
	if !w.Lib.WellBehaved || tr.InOneStep { // the original has a temporary ID and label
		a = append(a, p11.Attr(pkcs11.CKA_ID, k.ID), p11.Attr(pkcs11.CKA_LABEL, k.Label))
	}
	if k.Rules&hsm.NotPrivate != 0 {
		a = append(a, p11.Attr(pkcs11.CKA_PRIVATE, false))
	}

	c := w.Lib.CopyCall(tr.Session, original, append(a, p11.AttributesOfRules(k.Rules)...))
	c.Original = unwrapped.Template
	c.Identity = unwrapped.Identity
	return w.Lib.Create(tr.Session, c)
}

// unwrapToSession unwraps a key as a session object. The caller holds Worker.Lock.
func unwrapToSession(w *tokens.Worker, tr *Transfer, k hsm.Incoming, u hsm.Usage) (pkcs11.ObjectHandle, error) {
	c, err := prepareUnwrap(w, tr, k, false, u)
	if err != nil {
		return 0, err
	}
	return p11.FirstHandle(unwrapBy(w, tr, c))
}

func unwrapBy(w *tokens.Worker, tr *Transfer, c p11.Creation) ([]p11.CreatedObject, error) {
	made, err := w.Lib.Create(tr.Session, c)
	if err != nil {
		return nil, p11.Explain(err, hsm.BadWrapped, "", "") // modules use many different errors for a wrapped key that they cannot decrypt
	}
	return made, nil
}

// prepareUnwrap returns the C_UnwrapKey call for a key, with a complete template. token is its CKA_TOKEN, and u its usages. The
// caller holds Worker.Lock.
func prepareUnwrap(w *tokens.Worker, tr *Transfer, k hsm.Incoming, token bool, u hsm.Usage) (c p11.Creation, err error) {
	if k.Type == pubkey.Ed25519 && w.Profile.NoEdwards {
		return c, &hsm.Error{Code: hsm.Unsupported, Detail: "it cannot unwrap Ed25519 keys: use another module on this node, such as SoftHSM 2.7"}
	}

	class := p11.ClassOf(k.Class)
	kt, _ := tokens.KeyTypeOf(k.Type)
	a := p11.Attributes{
		p11.Attr(pkcs11.CKA_CLASS, class), p11.Attr(pkcs11.CKA_KEY_TYPE, kt), p11.Attr(pkcs11.CKA_TOKEN, token),
		p11.Attr(pkcs11.CKA_PRIVATE, k.Rules&hsm.NotPrivate == 0), p11.Attr(pkcs11.CKA_SENSITIVE, true), p11.Attr(pkcs11.CKA_EXTRACTABLE, k.Extractable),
		p11.Attr(pkcs11.CKA_ID, k.ID), p11.Attr(pkcs11.CKA_LABEL, k.Label),
	}
	a = append(a, usageAndMechanisms(k.Key, u)...)
	if !w.Profile.NoDates {
		a = append(a, p11.AttributesOfDates(k.Start, k.End)...)
	}

	protected, err := arrivesInDomain(w, tr, k)
	if err != nil {
		return c, err
	}
	if protected {
		a = append(a, p11.Attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true))
	}

	implied, err := algorithmAttributes(k)
	if err != nil {
		return c, err
	}

	if w.Profile.Terse {
		if k.Class == hsm.SecretKey {
			return c, &hsm.Error{Code: hsm.Unsupported, Detail: "secret keys cannot prove themselves in this HSM"}
		}
		a = append(a, implied...)
	}

	if k.Class == hsm.PrivateKey {
		if len(k.Subject) > 0 {
			a = append(a, p11.Attr(pkcs11.CKA_SUBJECT, k.Subject))
		}
		if w.Profile.ECPoint != 0 && k.Type == "EC" {
			public, err := pubkey.Parse(k.Public)
			if err != nil {
				return c, &hsm.Error{Code: hsm.BadInput, Detail: "public key: " + err.Error()}
			}
			// Not in DER: NSS wraps the key with these bytes as its point, and other modules would refuse it.
			a = append(a, p11.Attr(w.Profile.ECPoint, public.Point()))
		}
	}

	by, kek, blob := unwrapArguments(w, tr, k)
	c = w.Lib.UnwrapCall(tr.Session, by, kek, blob, append(a, p11.AttributesOfRules(k.Rules)...))
	c.Implied = implied
	c.Identity = slices.Concat(k.Public, k.Check)
	c.Public = p11.Only(a, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	if k.PublicObject {
		c.Public = append(p11.UsageOf(pkcs11.CKO_PUBLIC_KEY, k.PublicUsage), p11.Attr(pkcs11.CKA_ID, k.PublicStored.ID),
			p11.Attr(pkcs11.CKA_LABEL, k.PublicStored.Label))
	}
	return c, nil
}

// usageAndMechanisms returns the attributes for the usages u, and the key's CKA_ALLOWED_MECHANISMS if it has any.
func usageAndMechanisms(k hsm.Key, u hsm.Usage) p11.Attributes {
	a := p11.UsageOf(p11.ClassOf(k.Class), u)
	if len(k.Mechanisms) > 0 {
		var b []byte
		for _, m := range k.Mechanisms {
			b = binary.NativeEndian.AppendUint64(b, uint64(m))
		}
		a = append(a, p11.Attr(pkcs11.CKA_ALLOWED_MECHANISMS, b))
	}
	return a
}

// mayProve reports whether a key's CKA_ALLOWED_MECHANISMS permits the signature or MAC by which it proves its identity.
func mayProve(k hsm.Key) bool {
	if len(k.Mechanisms) == 0 {
		return true
	}
	if k.Class == hsm.SecretKey {
		kt, _ := tokens.KeyTypeOf(k.Type)
		t, _ := tokens.SecretTypeOf(kt)
		return slices.Contains(k.Mechanisms, uint32(t.Mac))
	}
	m, _, err := hsm.ProofInput(k, []byte("any"))
	return err == nil && k.Allows(m)
}
