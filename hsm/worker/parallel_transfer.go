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
	first := 0
	for ; first < n && !w.mayRunParallel(tr); first++ {
		tr.keySucceeded = do(w, tr, first)
	}
	w.forEachParallel(tr.token, tr.session, n-first, func(in *worker, s pkcs11.SessionHandle, i int) bool {
		if in == w {
			return do(w, tr, first+i)
		}
		return do(in, &transfer{serial: tr.serial, token: tr.token, session: s, scheme: tr.scheme, packageKey: tr.packageKey, packageKeyForSecrets: tr.packageKeyForSecrets,
			domain: tr.domain, domainKey: tr.domainKey, objectsBefore: tr.objectsBefore}, first+i)
	})
}

// mayRunParallel reports whether the next keys of a transfer may run in several sessions. They must share one package key, which
// other sessions can use. Also, the last key that ran alone must have succeeded, and the module must have needed no correction.
func (w *worker) mayRunParallel(tr *transfer) bool {
	return w.profile.Networked && !w.profile.OwnSessionKeys && tr.keySucceeded && tr.scheme != hsm.SchemeWhole && !tr.inOneStep && w.lib.importsAsAsked()
}

// importsAsAsked reports whether C_UnwrapKey and C_CreateObject have so far created exactly what was asked for: no object needed a
// correction, came with a public key, or went to the token instead of the session.
func (l *library) importsAsAsked() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if (kind.call == callUnwrap || kind.call == callCreate) && (b.deviates || b.addsPublicKey || b.stores && !kind.token) {
			return false
		}
	}
	return true
}

// importAll imports a batch of keys, and returns a result for each. It splits the batch into groups whose keys can be imported at
// the same time.
func (w *worker) importAll(tr *transfer, keys []hsm.Incoming, challenge []byte) (arrived []hsm.Arrived) {
	for len(keys) > 0 {
		some := keys[:tr.countIndependent(keys)]
		if slices.ContainsFunc(some, w.isFirstOfClass) {
			some = some[:1]
		}
		results, stored := make([]hsm.Arrived, len(some)), make([]map[companionID]bool, len(some))
		w.forEachKey(tr, len(some), func(w *worker, lane *transfer, i int) bool {
			k := some[i]
			if lane != tr {
				stored[i] = tr.storedCompanionsOf(k)
				lane.storedCompanions = stored[i]
			}
			lane.mayBeStored = false
			err := checkIncoming(k)
			if err == nil {
				err = w.openOwnPackageKey(lane, k)
			}
			if err == nil {
				results[i], err = w.saveAttributesAndImport(lane, k, challenge)
			}
			results[i].Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
			return err == nil || lane != tr && lane.mayBeStored // a failed call may have stored the key, so it is not repeated
		})
		for _, beside := range stored {
			maps.Copy(tr.storedCompanions, beside)
		}
		arrived, keys = append(arrived, results...), keys[len(some):]
	}
	return arrived
}

// isFirstOfClass reports whether the module has yet to show how it behaves when it unwraps a key of this class to the token.
func (w *worker) isFirstOfClass(k hsm.Incoming) bool {
	return !w.lib.behaviorIn(callKind{callUnwrap, classOf(k.Class), true}).known
}

// countIndependent returns how many keys at the start of a list can be imported at once. Two that bring the same new certificate
// or public key cannot: both would store it, or one would remove it after a failure.
func (tr *transfer) countIndependent(keys []hsm.Incoming) int {
	brought := map[companionID]int{}
	for i, k := range keys {
		for _, id := range companionIDs(k) {
			if by, taken := brought[id]; taken && by != i && !tr.hasCompanion(id) {
				return i
			}
			brought[id] = i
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
