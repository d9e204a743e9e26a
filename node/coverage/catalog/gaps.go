package catalog

import (
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// Gaps returns what makes a stored backup of a node incomplete, of all that it has left out, and the keys that so lack a backup. c is the
// catalog of that node, with this backup. A slot is no gap if each of its keys has another current backup, or was accepted: otherwise a
// closed root would fail each night.
func (c Catalog) Gaps(s *state.State, node string, leftOut []backup.LeftOut) (gaps []backup.LeftOut, keys []Key) {
	wanting := map[string][]Key{} // by slot
	for _, l := range leftOut {
		if _, done := wanting[l.Slot]; !done {
			wanting[l.Slot] = c.wanting(s, node, l.Slot)
			keys = append(keys, wanting[l.Slot]...)
		}

		mayHaveUnknownKeys := l.Keys == 0
		if mayHaveUnknownKeys || len(wanting[l.Slot]) > 0 {
			gaps = append(gaps, l)
		}
	}
	return gaps, keys
}

// wanting returns the keys of a node's token in a slot that need a backup.
func (c Catalog) wanting(s *state.State, node, slot string) []Key {
	opens := Opens(s)
	own := c.forSlot(s.Slots[slot]).Where(func(r Record) bool { return r.usable(opens) }) // without a majority, s does not list these
	return slices.DeleteFunc(OfSlot(s, slot), func(k Key) bool {
		held, has := s.Keys[slot][node].List().Lookup(k.Fingerprint)
		return !has || !k.Wanting() || own.edition(slot, k.Fingerprint) == editionOf(held)
	})
}

// SingleCopies returns the keys of a slot that are on the token of a node, on no other, and in no current backup on another machine. It omits
// those that cannot leave their token.
func SingleCopies(s *state.State, node, slot string) []Key {
	return slices.DeleteFunc(OfSlot(s, slot), func(k Key) bool {
		held, has := s.Keys[slot][node].List().Lookup(k.Fingerprint)
		if !has || held.Obstacle != "" || k.Status == Good || k.Status == Accepted {
			return true
		}
		return coverage.CountTokens(s.Slots[slot], s.HoldersOf(slot, k.Fingerprint)) > 1
	})
}
