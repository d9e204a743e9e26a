package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// An ImportKeyEnd is a reason for which an import key ends before it expires. Its text is part of the audit log.
type ImportKeyEnd string

// The reasons for which an import key ends.
const (
	ImportKeyLeft        ImportKeyEnd = "its token has left the slot"
	ImportKeyOpensDomain ImportKeyEnd = "a key that it opens is in a key domain"
)

// EndOfImportKey returns why an import key must end in this State, or "".
func (s *State) EndOfImportKey(k model.ImportKey) ImportKeyEnd {
	slot := s.Slots[k.Slot]
	switch {
	case !slices.ContainsFunc(k.Tokens, func(t model.ImportToken) bool { return t.In(slot) }):
		return ImportKeyLeft
	case k.OpensAny && slot.Domain.ID != "" && s.listsAnyKey(k.Slot), s.InDomain(k.Opens...):
		return ImportKeyOpensDomain
	}
	return ""
}

// InDomain reports whether some slot with a key domain has one of the keys.
func (s *State) InDomain(fingerprints ...string) bool {
	for label, slot := range s.Slots {
		if slot.Domain.ID != "" && slices.ContainsFunc(fingerprints, func(fp string) bool { return s.ListsKey(label, fp) }) {
			return true
		}
	}
	return false
}

func (s *State) listsAnyKey(label string) bool {
	for _, inventory := range s.Keys[label] {
		if inventory.List().Len() > 0 {
			return true
		}
	}
	return false
}

// SlotImportGrants returns the import keys of a slot that open some key. One that has ended or expired counts until it is destroyed.
func (s *State) SlotImportGrants(label string) []access.Grant {
	return s.importGrants(func(k model.ImportKey) bool { return k.Slot == label && (k.OpensAny || len(k.Opens) > 0) })
}

// KeyImportGrants is SlotImportGrants for the import keys that open one key, in any slot.
func (s *State) KeyImportGrants(fingerprint string) []access.Grant {
	return s.importGrants(func(k model.ImportKey) bool {
		mayOpen := k.OpensAny && (s.KnowsKey(k.Slot, fingerprint) || s.Knows(s.Labeled(k.Slot), fingerprint))
		return mayOpen || slices.Contains(k.Opens, fingerprint)
	})
}

func (s *State) importGrants(chosen func(model.ImportKey) bool) (grants []access.Grant) {
	for _, name := range cow.SortedKeys(s.ImportKeys) {
		k := s.ImportKeys[name]
		if !chosen(k) {
			continue
		}

		g := access.Grant{Way: access.ImportKey, Name: k.Name(), Slot: k.Slot, Until: k.Until(), Removed: true}
		if !k.OpensAny {
			g.Keys = k.Opens
		}
		for _, t := range k.Tokens {
			g.Members = append(g.Members, t.Node)
			g.Removed = g.Removed && !t.In(s.Slots[k.Slot])
		}

		slices.Sort(g.Members)
		g.Members = slices.Compact(g.Members)
		grants = append(grants, g)
	}
	return grants
}
