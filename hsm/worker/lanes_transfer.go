package worker

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// eachKey is spread for the n keys of a batch. Lanes are used only for keys that share a package key, and only after one has worked
// alone, in a module that has needed no correction and has session objects.
func (w *worker) eachKey(tr *transfer, n int, do func(w *worker, tr *transfer, i int) (ok bool)) {
	first := 0
	for ; first < n && !w.hasLanes(tr); first++ {
		tr.works = do(w, tr, first)
	}
	w.spread(tr.token, tr.session, n-first, func(in *worker, s pkcs11.SessionHandle, i int) bool {
		if in == w {
			return do(w, tr, first+i)
		}
		return do(in, &transfer{serial: tr.serial, token: tr.token, session: s, scheme: tr.scheme, private: tr.private, secret: tr.secret,
			domain: tr.domain, trusted: tr.trusted, listed: tr.listed}, first+i)
	})
}

func (w *worker) hasLanes(tr *transfer) bool {
	return w.profile.Networked && !w.profile.OwnSessionKeys && tr.works && tr.scheme != hsm.SchemeWhole && !tr.inOneStep && w.ctx.isPlain()
}

// isPlain reports whether the calls of imports have so far created exactly the objects that were asked for.
func (l *library) isPlain() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if (kind.call == callUnwrap || kind.call == callCreate) && (b.deviates || b.addsHalf || b.stores && !kind.token) {
			return false
		}
	}
	return true
}

// importAll imports a batch of keys.
func (w *worker) importAll(tr *transfer, keys []hsm.Incoming, challenge []byte) (arrived []hsm.Arrived) {
	for len(keys) > 0 {
		some := keys[:tr.independent(keys)]
		if slices.ContainsFunc(some, w.isFirstOfClass) {
			some = some[:1]
		}
		results, stored := make([]hsm.Arrived, len(some)), make([]map[besideID]bool, len(some))
		w.eachKey(tr, len(some), func(w *worker, lane *transfer, i int) bool {
			k := some[i]
			if lane != tr {
				stored[i] = tr.existing(k)
				lane.beside = stored[i]
			}
			lane.storing = false
			err := checkIncoming(k)
			if err == nil {
				err = w.openHead(lane, k)
			}
			if err == nil {
				results[i], err = w.keepAndImport(lane, k, challenge)
			}
			results[i].Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
			return err == nil || lane != tr && lane.storing // a failed call may have stored it, so it is not repeated
		})
		for _, beside := range stored {
			maps.Copy(tr.beside, beside)
		}
		arrived, keys = append(arrived, results...), keys[len(some):]
	}
	return arrived
}

// isFirstOfClass reports whether the module has yet to show how it stores such a key.
func (w *worker) isFirstOfClass(k hsm.Incoming) bool {
	return !w.ctx.behaviorIn(callKind{callUnwrap, classOf(k.Class), true}).known
}

// independent returns how many keys at the start of a list can be imported at once. Two that bring the same new certificate cannot:
// both would store it, or one would remove it after a failure.
func (tr *transfer) independent(keys []hsm.Incoming) int {
	brought := map[besideID]int{}
	for i, k := range keys {
		for _, id := range companionsOf(k) {
			if by, taken := brought[id]; taken && by != i && !tr.has(id) {
				return i
			}
			brought[id] = i
		}
	}
	return len(keys)
}

// existing returns the part of beside that concerns a key.
func (tr *transfer) existing(k hsm.Incoming) map[besideID]bool {
	there := map[besideID]bool{}
	for _, id := range companionsOf(k) {
		if tr.beside[id] {
			there[id] = true
		}
	}
	return there
}

func companionsOf(k hsm.Incoming) (ids []besideID) {
	if k.PublicObject {
		ids = append(ids, besideKey(pkcs11.CKO_PUBLIC_KEY, k.PublicStored.ID, k.Public))
	}
	for _, c := range k.Certificates {
		ids = append(ids, besideKey(pkcs11.CKO_CERTIFICATE, c.ID, c.DER))
	}
	return ids
}
