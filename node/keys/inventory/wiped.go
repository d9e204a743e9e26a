// This file notices that a token was wiped, or exchanged for one with the same serial number. Such a token has lost all its keys, and
// also the transport key that was beside them; a program that deletes its own keys leaves the transport key alone. A device without a
// transport key counts as wiped once it is empty.

package inventory

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// A wipeWatch notices a wipe of the token of one slot. It is guarded by slotScan.scanMu.
type wipeWatch struct {
	transports []tokens.TransportKey // of the last listing
	beside     []byte                // the public transport key that was last seen beside keys
	loaded     bool                  // the field beside has been read from the store
	wiped      map[string]bool       // keys that went with a wipe, and whose removal is not reported yet
}

// besideRecord names the record of wipeWatch.beside in store.Marks. It is not a valid label.
func besideRecord(slot string) string { return "\x00transport/" + slot }

// markWiped marks the removed keys in reports that went with a wipe. If it cannot tell, they count as removed one by one.
func (k *Keys) markWiped(state *state.State, label string, s *slotScan, reports []*commands.ReportKeys) {
	err := s.wipe.compare(k.h.Store, label, s.held, state.Keys[label][k.h.Name()].List())
	if err != nil {
		k.h.Log.Warn("the record of a token's transport key cannot be read or stored", "slot", label, "error", err)
	}

	for _, r := range reports {
		for _, fp := range r.Remove {
			if s.wipe.wiped[fp] {
				r.Wiped = append(r.Wiped, fp)
			}
		}
	}
}

// compare updates w.wiped from the keys of a listing (held) and those that the cluster knows (known).
func (w *wipeWatch) compare(db *store.Store, slot string, held map[string]model.Held, known model.KeyList) error {
	if !w.loaded {
		beside, err := store.Get[[]byte](db, store.Marks, besideRecord(slot))
		if err != nil && !errors.Is(err, store.ErrAbsent) {
			return err
		}
		w.beside = beside
		w.loaded = true
	}

	if w.showsWipe(held, known) {
		w.wiped = map[string]bool{}
		for fp := range known.Fingerprints() {
			w.wiped[fp] = true
		}
	}
	maps.DeleteFunc(w.wiped, func(fp string, _ bool) bool {
		_, back := held[fp]
		listed := known.Has(fp)
		return back || !listed
	})

	if len(held) == 0 {
		return nil
	}
	return w.remember(db, slot)
}

// showsWipe reports whether all known keys are gone, together with the transport key that was beside them.
func (w *wipeWatch) showsWipe(held map[string]model.Held, known model.KeyList) bool {
	for fp := range known.Fingerprints() {
		if _, left := held[fp]; left {
			return false
		}
	}
	if len(w.beside) == 0 {
		return len(held) == 0
	}
	return !slices.ContainsFunc(w.transports, func(t tokens.TransportKey) bool { return bytes.Equal(t.Public, w.beside) })
}

// remember stores the token's transport key, because a token is often initialized while its node is stopped.
func (w *wipeWatch) remember(db *store.Store, slot string) error {
	var public []byte
	if len(w.transports) > 0 {
		public = w.transports[0].Public
	}
	if bytes.Equal(public, w.beside) {
		return nil
	}

	if err := db.Put(store.Marks, besideRecord(slot), public); err != nil {
		return err
	}
	w.beside = public
	return nil
}
