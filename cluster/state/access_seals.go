package state

import (
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
)

// The code of a token can take an extractable key. So a key that was to become non-extractable, and no longer does, is access for everybody
// who has or gets such a code.

// StaysExtractable reports whether a key has an extractable copy, and no order or promise protects it.
func (s *State) StaysExtractable(label, fp string) bool {
	if _, destroyed := s.Destruction(label, fp); destroyed || !s.hasExtractableCopy(label, fp) {
		return false
	}

	key := s.LastKnown(label, "", fp)
	key.Extractable = true
	_, ordered := SealOrderOf(s, label, key)
	return !ordered && !s.UnmetOf(label, fp).MetWithoutSealing()
}

// AccessByImport returns the access that importing the file of a non-extractable key adds, because its new copies are extractable.
func (s *State) AccessByImport(label, fp string) []access.Change {
	if !OnlySealed(s, label, fp) || !CodeKnown(s, label) || s.ArrivesInDomain(label, fp) {
		return nil
	}
	return []access.Change{{Grant: access.Grant{Way: access.Extractable, Name: access.CopyImported, Slot: label}, Key: fp}}
}

// ArrivesInDomain reports whether the key domain of a slot would protect a known key on each token that lacks it.
func (s *State) ArrivesInDomain(label, fp string) bool {
	slot := s.Slots[label]
	for node := range slot.Seats {
		if slot.OutsideDomain(node) && !s.Keys[label][node].List().Has(fp) {
			return false
		}
	}
	return slot.Domain.ID != "" && s.LastKnown(label, "", fp).Class == model.PrivateKey
}
