// This file processes the keys of an export or import in several sessions at once, on a network HSM (parallel.go). The sessions
// share the transfer's package key (see doc.go). Keys go one by one until the module has shown that it handles them correctly, and
// two keys that bring the same new certificate are never imported at the same time.

package worker

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// forEachKey calls do for the keys 0 to n-1 of a batch. It goes one by one until mayRunParallel allows more. In a parallel run, do
// gets a copy of tr for its session, and a key for which it returns false is tried again alone, with tr itself.
func (w *worker) forEachKey(tr *transfer, n int, do func(w *worker, tr *transfer, i int) (ok bool)) {
	done := 0
	for done < n && !w.mayRunParallel(tr) {
		tr.keySucceeded = do(w, tr, done)
		done++
	}

	w.forEachParallel(tr.token, tr.session, n-done, func(stepWorker *worker, s pkcs11.SessionHandle, i int) bool {
		runsAlone := stepWorker == w // only a parallel step gets another worker
		if runsAlone {
			return do(w, tr, done+i)
		}
		return do(stepWorker, tr.copyFor(s), done+i)
	})
}

// copyFor returns a transfer for one key in the parallel session s. It has the keys of tr, and none of the state that changes
// from key to key.
func (tr *transfer) copyFor(s pkcs11.SessionHandle) *transfer {
	return &transfer{
		serial:               tr.serial,
		token:                tr.token,
		session:              s,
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
func (w *worker) mayRunParallel(tr *transfer) bool {
	if !w.profile.Networked || w.profile.OwnSessionKeys {
		return false
	}
	sharesPackageKey := tr.scheme != hsm.SchemeWhole && !tr.inOneStep
	return sharesPackageKey && tr.keySucceeded && w.lib.importsAsAsked()
}

// importsAsAsked reports whether C_UnwrapKey and C_CreateObject have so far created exactly what was asked for: no object needed a
// correction, came with a public key, or went to the token instead of the session.
func (l *library) importsAsAsked() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if kind.call != callUnwrap && kind.call != callCreate {
			continue
		}
		storedSessionObject := b.stores && !kind.token
		if b.deviates || b.addsPublicKey || storedSessionObject {
			return false
		}
	}
	return true
}

// importAll imports a batch of keys, and returns a result for each. It splits the batch into groups whose keys can be imported at
// the same time.
func (w *worker) importAll(tr *transfer, keys []hsm.Incoming, challenge []byte) (arrived []hsm.Arrived) {
	for len(keys) > 0 {
		group := keys[:tr.countIndependent(keys)]
		if slices.ContainsFunc(group, w.isFirstOfClass) {
			group = group[:1]
		}

		arrived = append(arrived, w.importGroup(tr, group, challenge)...)
		keys = keys[len(group):]
	}
	return arrived
}

// importGroup imports keys that bring no new certificate or public key in common, in parallel where that is allowed.
func (w *worker) importGroup(tr *transfer, keys []hsm.Incoming, challenge []byte) []hsm.Arrived {
	results := make([]hsm.Arrived, len(keys))

	// Parallel sessions must not write to tr.storedCompanions. So each key gets a set of its own, and these are merged at the end.
	companions := make([]map[companionID]bool, len(keys))

	w.forEachKey(tr, len(keys), func(w *worker, current *transfer, i int) bool {
		k := keys[i]
		parallel := current != tr
		if parallel {
			companions[i] = tr.storedCompanionsOf(k)
			current.storedCompanions = companions[i]
		}

		current.mayBeStored = false
		err := checkIncoming(k)
		if err == nil {
			err = w.openOwnPackageKey(current, k)
		}
		if err == nil {
			results[i], err = w.saveAttributesAndImport(current, k, challenge)
		}
		results[i].Err, _ = failure("key "+k.Name(), err).(*hsm.Error)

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
func (w *worker) isFirstOfClass(k hsm.Incoming) bool {
	return !w.lib.behaviorIn(callKind{callUnwrap, classOf(k.Class), true}).known
}

// countIndependent returns how many keys at the start of a list can be imported at once. Two that bring the same new certificate
// or public key cannot: both would store it, or one would remove it after a failure.
func (tr *transfer) countIndependent(keys []hsm.Incoming) int {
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
func (tr *transfer) storedCompanionsOf(k hsm.Incoming) map[companionID]bool {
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
