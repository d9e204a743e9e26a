package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Barred tells whether an identity key, by its KeyHash, was in the HSM of a stolen node.
func (s *State) Barred(key string) bool {
	for _, r := range s.Stolen {
		if slices.Contains(r.Barred, key) {
			return true
		}
	}
	return false
}

// CheckNotBarred refuses a node that shows what a stolen one had, in whatever name it comes.
func (s *State) CheckNotBarred(n model.Node) error {
	for _, id := range cow.SortedKeys(s.Stolen) {
		r := s.Stolen[id]
		switch {
		case slices.Contains(r.Barred, n.Key):
			return model.Refuse("identity-stolen", r.Node, r.Time.UTC().Format(time.RFC3339))
		case n.Serial != "" && slices.Contains(r.Serials, n.Serial):
			return model.Refuse("token-stolen", n.Serial, r.Node, r.Time.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// wasStolen reports whether a token that is new to a slot has the serial number of one that a stolen node had. A token that other nodes
// still use does not count, and neither does one for which a security officer has set custodians.
func (s *State) wasStolen(slot model.Slot, seat model.Seat) bool {
	if s.Replays(earlier.TheftsCoverOnlyTokens) {
		return false
	}
	if slot.HasSharedCode(seat) {
		return false
	}
	for node, other := range slot.Seats {
		if node != seat.Node && other.Serial == seat.Serial && !other.Waits {
			return false
		}
	}
	for _, r := range s.Stolen {
		if slices.Contains(r.Serials, seat.Serial) {
			return true
		}
	}
	return false
}

// Exposed lists the keys that a thief gets with a node: those on its tokens, those that may be on its removed tokens, and then those in
// escrow that a master escrow key among them opens. The Mode of a key in escrow is that of the token with the master escrow key.
func (s *State) Exposed(node string) (keys []model.StolenKey) {
	for _, label := range cow.SortedKeys(s.Slots) {
		seat, ok := s.Slots[label].Seats[node]
		if !ok {
			continue
		}
		held := s.Keys[label][node].List()
		for _, fp := range slices.Sorted(held.Fingerprints()) {
			keys = append(keys, model.StolenKey{Slot: label, Mode: seat.Mode, Key: held.Get(fp)})
		}
	}

	if s.Replays(earlier.TheftsCoverOnlyTokens) {
		return keys
	}

	keys = s.withRemovedKeys(keys, node)
	masters := map[string]string{} // modes, by fingerprint
	listed := map[string]bool{}
	for _, k := range keys {
		listed[k.Name()] = true
		if _, is := s.Escrow.Masters[k.Key.Fingerprint]; is {
			masters[k.Key.Fingerprint] = k.Mode
		}
	}

	for _, fp := range cow.SortedKeys(s.Escrow.Keys) {
		e := s.Escrow.Keys[fp]
		mode, opens := masters[e.Master]
		k := model.StolenKey{Slot: e.Slot, Mode: mode, Key: model.Held{Fingerprint: fp, Label: e.Label, Type: e.Type}, Escrow: true}
		if opens && !listed[k.Name()] {
			keys = append(keys, k)
		}
	}
	return keys
}
