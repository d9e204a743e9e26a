// This file verifies wrapped keys without importing them: each is unwrapped as a session object, proves its identity, and is
// destroyed. That works for the keys of an import, and also for those that an export has just wrapped, which is how a backup is
// checked. On request, the whole import of a key is rehearsed too (import_rehearsal.go).

package transfer

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Try unwraps the keys of an export or import as session objects, verifies them, and destroys them.
func Try(w *tokens.Worker, a hsm.UnwrapArgs) (hsm.UnwrapReply, error) {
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
		return unwrapWithOwnerKey(w, tr, a, false), nil
	}
	return TryKeys(w, tr, a)
}

// TryKeys verifies a batch of keys, and returns a result for each. The caller holds tr.mu.
func TryKeys(w *tokens.Worker, tr *Transfer, a hsm.UnwrapArgs) (reply hsm.UnwrapReply, err error) {
	reverse := tr
	domain := tr.domain
	if tr.storedCompanions == nil { // an export: its package key may only wrap, so a reverse transfer gets a copy that unwraps
		reverse = &Transfer{Serial: tr.Serial, Token: tr.Token, Session: tr.Session, keySucceeded: tr.trialSucceeded, domain: domain}
		if err := w.WithWriteLock(func() error { return reopenPackageKey(w, tr, reverse) }); err != nil {
			return reply, p11.Failure("package key", err)
		}
		defer w.WithWriteLock(func() error {
			w.Lib.DestroyObject(tr.Session, reverse.packageKey)
			return w.Lib.DestroyObject(tr.Session, reverse.packageKeyForSecrets)
		})
	}
	defer func(domain string) {
		reverse.domain = domain
		reverse.domainKey = 0
	}(reverse.domain)

	if slices.ContainsFunc(a.Keys, func(k hsm.Incoming) bool { return k.Domain != "" }) {
		reverse.keySucceeded = false // the first key runs alone, and finds the domain key for the parallel sessions
	}

	reply.Keys = make([]hsm.Arrived, len(a.Keys))
	failed := make([]error, len(a.Keys))
	forEachKey(w, reverse, len(a.Keys), func(w *tokens.Worker, reverse *Transfer, i int) bool {
		reply.Keys[i].Proof, failed[i] = tryOne(w, reverse, a.Keys[i], a.Challenge)
		return failed[i] == nil
	})

	tr.trialSucceeded = reverse.keySucceeded
	for i, k := range a.Keys {
		if failed[i] == nil && a.Rehearse {
			reverse.domain = cmp.Or(k.Domain, domain)
			failed[i] = rehearseOnce(w, reverse, k, a.Challenge)
		}
		reply.Keys[i].Err, _ = p11.Failure("key "+k.Name(), failed[i]).(*hsm.Error)
	}
	return reply, nil
}

// tryOne unwraps a key as a session object, and returns the proof of its identity.
func tryOne(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) ([]byte, error) {
	tr.domain = k.Domain // nothing is stored, so only a key that is wrapped under a domain key needs a domain
	if err := checkIncoming(k); err != nil {
		return nil, err
	}
	if err := OpenOwnPackageKey(w, tr, k); err != nil {
		return nil, err
	}
	opened, proof, err := UnwrapAndProve(w, tr, k, challenge)
	if err == nil {
		w.WithWriteLock(func() error { return w.Lib.DestroyObject(tr.Session, opened) })
	}
	return proof, err
}

// rehearseOnce rehearses the import of a key, unless that of a similar one has worked.
func rehearseOnce(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) error {
	if slices.ContainsFunc(tr.rehearsed, func(done hsm.Incoming) bool { return rehearsalCovers(done, k) }) {
		return nil
	}
	if err := checkRestrictions(w, k); err != nil {
		return err
	}
	if err := OpenOwnPackageKey(w, tr, k); err != nil {
		return err
	}

	k.Extractable = false // other programs can see the copy for a moment, and its original may have been made unextractable or destroyed
	err := Rehearse(w, tr, k, challenge)
	if err == nil {
		tr.rehearsed = append(tr.rehearsed, k)
	}
	return err
}

// reopenPackageKey gives reverse a copy of the package key of the export tr that may unwrap; the original may only wrap. The
// caller holds Worker.Lock.
func reopenPackageKey(w *tokens.Worker, tr, reverse *Transfer) error {
	reverse.allowReopening(func() error { return reopenPackageKey(w, tr, reverse) })
	kek, err := w.Lib.GenerateKey(tr.Session, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(tr.Session, kek)
	blob, err := w.Direct.WrapKey(tr.Session, w.KWP(tr.Session), kek, tr.packageKey, 64)
	if err != nil {
		return err
	}
	return unwrapPackageKey(w, reverse, p11.Mechanism(w.KWP(reverse.Session), nil), kek, blob)
}
