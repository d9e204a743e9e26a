// This file processes the keys of an export or import in several sessions at once, on a network HSM (tokens/parallel.go). The sessions
// share the transfer's package key (see ../doc.go). Keys go one by one until the module has shown that it handles them correctly, and
// two keys that bring the same new certificate are never imported at the same time.

package transfer

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// forEachKey calls do for the keys 0 to n-1 of a batch. It goes one by one until mayRunParallel allows more. In a parallel run, do
// gets a copy of tr for its session, and a key for which it returns false is tried again alone, with tr itself.
func forEachKey(w *tokens.Worker, tr *Transfer, n int, do func(w *tokens.Worker, tr *Transfer, i int) (ok bool)) {
	done := 0
	for done < n && !mayRunParallel(w, tr) {
		tr.keySucceeded = do(w, tr, done)
		done++
	}

	w.ForEachParallel(tr.Token, tr.Session, n-done, func(stepWorker *tokens.Worker, s pkcs11.SessionHandle, i int) bool {
		runsAlone := stepWorker == w // only a parallel step gets another worker
		if runsAlone {
			return do(w, tr, done+i)
		}
		return do(stepWorker, tr.copyFor(s), done+i)
	})
}

// copyFor returns a transfer for one key in the parallel session s. It has the keys of tr, and none of the state that changes
// from key to key.
func (tr *Transfer) copyFor(s pkcs11.SessionHandle) *Transfer {
	return &Transfer{
		Serial:               tr.Serial,
		Token:                tr.Token,
		Session:              s,
		scheme:               tr.scheme,
		packageKey:           tr.packageKey,
		packageKeyForSecrets: tr.packageKeyForSecrets,
		domain:               tr.domain,
		domainKey:            tr.domainKey,
		objectsBefore:        tr.objectsBefore,
	}
}

// mayRunParallel reports whether the next keys of a transfer may run in several sessions. They must share one package key, which
// other sessions can use. Also, the last key that ran alone must have succeeded, and the module must have needed no correction.
func mayRunParallel(w *tokens.Worker, tr *Transfer) bool {
	if !w.Profile.Networked || w.Profile.OwnSessionKeys {
		return false
	}
	sharesPackageKey := tr.scheme != hsm.SchemeWhole && !tr.InOneStep
	return sharesPackageKey && tr.keySucceeded && w.Lib.ImportsAsAsked()
}

// importAll imports a batch of keys, and returns a result for each. It splits the batch into groups whose keys can be imported at
// the same time.
func importAll(w *tokens.Worker, tr *Transfer, keys []hsm.Incoming, challenge []byte) (arrived []hsm.Arrived) {
	for len(keys) > 0 {
		group := keys[:tr.countIndependent(keys)]
		if slices.ContainsFunc(group, func(k hsm.Incoming) bool { return isFirstOfClass(w, k) }) {
			group = group[:1]
		}

		arrived = append(arrived, importGroup(w, tr, group, challenge)...)
		keys = keys[len(group):]
	}
	return arrived
}

// importGroup imports keys that bring no new certificate or public key in common, in parallel where that is allowed.
func importGroup(w *tokens.Worker, tr *Transfer, keys []hsm.Incoming, challenge []byte) []hsm.Arrived {
	results := make([]hsm.Arrived, len(keys))

	// Parallel sessions must not write to tr.storedCompanions. So each key gets a set of its own, and these are merged at the end.
	companions := make([]map[companionID]bool, len(keys))

	forEachKey(w, tr, len(keys), func(w *tokens.Worker, current *Transfer, i int) bool {
		k := keys[i]
		parallel := current != tr
		if parallel {
			companions[i] = tr.storedCompanionsOf(k)
			current.storedCompanions = companions[i]
		}

		current.mayBeStored = false
		err := checkIncoming(k)
		if err == nil {
			err = OpenOwnPackageKey(w, current, k)
		}
		if err == nil {
			results[i], err = saveAttributesAndImport(w, current, k, challenge)
		}
		results[i].Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)

		if parallel && current.mayBeStored {
			return true // even a failed call may have stored the key, so it must not be tried again
		}
		return err == nil
	})

	for _, stored := range companions {
		maps.Copy(tr.storedCompanions, stored)
	}
	return results
}

// isFirstOfClass reports whether the module has yet to show how it behaves when it unwraps a key of this class to the token.
func isFirstOfClass(w *tokens.Worker, k hsm.Incoming) bool {
	return !w.Lib.BehaviorIn(p11.CallKind{Call: p11.CallUnwrap, Class: p11.ClassOf(k.Class), Token: true}).Known
}

// countIndependent returns how many keys at the start of a list can be imported at once. Two that bring the same new certificate
// or public key cannot: both would store it, or one would remove it after a failure.
func (tr *Transfer) countIndependent(keys []hsm.Incoming) int {
	broughtBy := map[companionID]int{} // the index of the key
	for i, k := range keys {
		for _, id := range companionIDs(k) {
			other, seen := broughtBy[id]
			if seen && other != i && !tr.hasCompanion(id) {
				return i
			}
			broughtBy[id] = i
		}
	}
	return len(keys)
}

// storedCompanionsOf returns a new set with those certificates and public key objects of k that this import has already stored.
func (tr *Transfer) storedCompanionsOf(k hsm.Incoming) map[companionID]bool {
	there := map[companionID]bool{}
	for _, id := range companionIDs(k) {
		if tr.storedCompanions[id] {
			there[id] = true
		}
	}
	return there
}

// companionIDs identifies the public key object and the certificates that come with a key.
func companionIDs(k hsm.Incoming) (ids []companionID) {
	if k.PublicObject {
		ids = append(ids, newCompanionID(pkcs11.CKO_PUBLIC_KEY, k.PublicStored.ID, k.Public))
	}
	for _, c := range k.Certificates {
		ids = append(ids, newCompanionID(pkcs11.CKO_CERTIFICATE, c.ID, c.DER))
	}
	return ids
}
