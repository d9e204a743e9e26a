package catalog

import (
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
)

// Gaps returns what makes a stored backup of a node incomplete, of all that it has left out. c is the catalog of that node, with this
// backup. A slot is no gap if each of its keys has another current backup, or was accepted: otherwise a closed root would fail each night.
func (c Catalog) Gaps(s *state.State, node string, leftOut []backup.LeftOut) []backup.LeftOut {
	return slices.DeleteFunc(slices.Clone(leftOut), func(l backup.LeftOut) bool {
		mayHaveUnknownKeys := l.Keys == 0
		return !mayHaveUnknownKeys && c.protects(s, node, l.Slot)
	})
}

// protects reports whether no key of a node's token in a slot needs a backup.
func (c Catalog) protects(s *state.State, node, slot string) bool {
	opens := Opens(s)
	own := c.forSlot(s.Slots[slot]).Where(func(r Record) bool { return r.usable(opens) }) // without a majority, s does not list these
	return !slices.ContainsFunc(OfSlot(s, slot), func(k Key) bool {
		held, has := s.Keys[slot][node].List().Lookup(k.Fingerprint)
		return has && k.Wanting() && own.edition(slot, k.Fingerprint) != editionOf(held)
	})
}
