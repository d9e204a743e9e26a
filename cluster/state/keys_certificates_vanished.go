package state

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// LossConfirmed is the Cause in State.Uncertified after a person's decision. The record stays, because a node that is offline
// reports the same removal later.
const LossConfirmed = "confirmed"

// VanishedCertificate returns the record of a key whose last certificate is gone without a decision.
func (s *State) VanishedCertificate(slot, fp string) (model.Vanished, bool) {
	v, found := s.Uncertified[model.DestructionName(slot, fp)]
	_, ordered := s.Destruction(slot, fp)
	return v, found && v.Cause != LossConfirmed && !ordered && s.ListsKey(slot, fp)
}

// VanishedCertificates returns the records that VanishedCertificate reports, with the current names of their keys.
func (s *State) VanishedCertificates() (list []model.Vanished) {
	for _, name := range cow.SortedKeys(s.Uncertified) {
		v := s.Uncertified[name]
		if _, open := s.VanishedCertificate(v.Slot, v.Key.Fingerprint); open {
			now := s.LastKnown(v.Slot, v.Node, v.Key.Fingerprint)
			v.Key.Label = now.Label
			v.Key.ID = now.ID
			list = append(list, v)
		}
	}
	return list
}

// HasCertificate reports whether the copy of a key on any node is certified.
func (s *State) HasCertificate(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).Certified(inv.Orders) {
			return true
		}
	}
	return false
}
