// This file verifies wrapped keys without importing them: each is unwrapped as a session object, proves its identity, and is
// destroyed. That works for the keys of an import, and also for those that an export has just wrapped, which is how a backup is
// checked. On request, the whole import of a key is rehearsed too (import_rehearsal.go).

package worker

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// try unwraps the keys of an export or import as session objects, verifies them, and destroys them.
func (w *worker) try(a hsm.UnwrapArgs) (hsm.UnwrapReply, error) {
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
		return w.unwrapWithOwnerKey(tr, a, false), nil
	}
	return w.tryKeys(tr, a)
}

// tryKeys verifies a batch of keys, and returns a result for each. The caller holds tr.mu.
func (w *worker) tryKeys(tr *transfer, a hsm.UnwrapArgs) (reply hsm.UnwrapReply, err error) {
	reverse := tr
	domain := tr.domain
	if tr.storedCompanions == nil { // an export: its package key may only wrap, so a reverse transfer gets a copy that unwraps
		reverse = &transfer{serial: tr.serial, token: tr.token, session: tr.session, keySucceeded: tr.trialSucceeded, domain: domain}
		if err := w.withWriteLock(func() error { return w.reopenPackageKey(tr, reverse) }); err != nil {
			return reply, failure("package key", err)
		}
		defer w.withWriteLock(func() error {
			w.lib.DestroyObject(tr.session, reverse.packageKey)
			return w.lib.DestroyObject(tr.session, reverse.packageKeyForSecrets)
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
	w.forEachKey(reverse, len(a.Keys), func(w *worker, reverse *transfer, i int) bool {
		reply.Keys[i].Proof, failed[i] = w.tryOne(reverse, a.Keys[i], a.Challenge)
		return failed[i] == nil
	})

	tr.trialSucceeded = reverse.keySucceeded
	for i, k := range a.Keys {
		if failed[i] == nil && a.Rehearse {
			reverse.domain = cmp.Or(k.Domain, domain)
			failed[i] = w.rehearseOnce(reverse, k, a.Challenge)
		}
		reply.Keys[i].Err, _ = failure("key "+k.Name(), failed[i]).(*hsm.Error)
	}
	return reply, nil
}

// tryOne unwraps a key as a session object, and returns the proof of its identity.
func (w *worker) tryOne(tr *transfer, k hsm.Incoming, challenge []byte) ([]byte, error) {
	tr.domain = k.Domain // nothing is stored, so only a key that is wrapped under a domain key needs a domain
	if err := checkIncoming(k); err != nil {
		return nil, err
	}
	if err := w.openOwnPackageKey(tr, k); err != nil {
		return nil, err
	}
	opened, proof, err := w.unwrapAndProve(tr, k, challenge)
	if err == nil {
		w.withWriteLock(func() error { return w.lib.DestroyObject(tr.session, opened) })
	}
	return proof, err
}

// rehearseOnce rehearses the import of a key, unless that of a similar one has worked.
func (w *worker) rehearseOnce(tr *transfer, k hsm.Incoming, challenge []byte) error {
	if slices.ContainsFunc(tr.rehearsed, func(done hsm.Incoming) bool { return rehearsalCovers(done, k) }) {
		return nil
	}
	if err := w.checkRestrictions(k); err != nil {
		return err
	}
	if err := w.openOwnPackageKey(tr, k); err != nil {
		return err
	}

	k.Extractable = false // other programs can see the copy for a moment, and its original may have been made unextractable or destroyed
	err := w.rehearse(tr, k, challenge)
	if err == nil {
		tr.rehearsed = append(tr.rehearsed, k)
	}
	return err
}

// reopenPackageKey gives reverse a copy of the package key of the export tr that may unwrap; the original may only wrap. The
// caller holds worker.lock.
func (w *worker) reopenPackageKey(tr, reverse *transfer) error {
	reverse.allowReopening(func() error { return w.reopenPackageKey(tr, reverse) })
	kek, err := w.lib.GenerateKey(tr.session, mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		sessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(tr.session, kek)
	blob, err := w.direct.wrapKey(tr.session, w.kwp(tr.session), kek, tr.packageKey, 64)
	if err != nil {
		return err
	}
	return w.unwrapPackageKey(reverse, mechanism(w.kwp(reverse.session), nil), kek, blob)
}
