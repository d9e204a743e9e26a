package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// A key that has had a certificate is expected to have one. This file records the keys that have lost their last certificate
// (State.Uncertified), until they have one again or a person confirms the loss.

// lossConfirmed is the Cause in State.Uncertified after a person's decision. The record stays, because a node that is offline
// reports the same removal later.
const lossConfirmed = "confirmed"

// VanishedCertificate returns the record of a key whose last certificate is gone without a decision.
func (s *State) VanishedCertificate(slot, fp string) (Vanished, bool) {
	v, found := s.Uncertified[destructionName(slot, fp)]
	_, ordered := s.Destruction(slot, fp)
	return v, found && v.Cause != lossConfirmed && !ordered && s.listsKey(slot, fp)
}

// VanishedCertificates returns the records that VanishedCertificate reports, with the current names of their keys.
func (s *State) VanishedCertificates() (list []Vanished) {
	for _, name := range sorted(s.Uncertified) {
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

// certified reports whether a copy of a key has a certificate for that key which no pending order removes.
func (h Held) certified(orders map[string]CertificateOrder) bool {
	return h.Certs != "" && (len(h.Summaries.Items()) == 0 || slices.ContainsFunc(h.Summaries.Items(), func(c CertificateSummary) bool {
		order, ordered := orders[c.SHA256]
		return !c.Foreign && (!ordered || len(order.DER) > 0)
	}))
}

// hasCertificate reports whether the copy of a key on any node is certified.
func (s *State) hasCertificate(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).certified(inv.Orders) {
			return true
		}
	}
	return false
}

// trackCertificates records the keys that a command has left without a certificate, and forgets those that have one again or are gone.
func (s *State) trackCertificates(before *State, cmd Command, m Meta) {
	if before.replays(lostCertificatesUnrecorded) {
		return
	}
	if cow.Same(before.Keys, s.Keys) {
		return
	}

	var changed []Vanished // the copies whose certificates may have changed, as they were before
	if c, reports := cmd.(*ReportKeys); reports {
		changed = before.reportedGone(c, m.Node)
		for _, h := range c.Put {
			if old := before.Keys[c.Slot][m.Node].List().Get(h.Fingerprint); old.Certs != h.Certs || old.Summaries != h.Summaries {
				old.Fingerprint = h.Fingerprint // old is zero if the copy is new
				changed = append(changed, Vanished{Slot: c.Slot, Key: old, Node: m.Node, Cause: VanishedDeleted})
			}
		}
	} else if c, confirms := cmd.(*ConfirmDeletions); confirms {
		s.confirmUncertified(c.Slot, c.Keys)
	} else {
		changed = s.goneWithTokens(before)
	}

	if len(changed) == 0 {
		return
	}

	all := map[string]Vanished{}
	maps.Copy(all, s.Uncertified)
	for _, v := range changed {
		name := destructionName(v.Slot, v.Key.Fingerprint)
		fp := v.Key.Fingerprint
		_, known := all[name]
		switch inv := s.Keys[v.Slot][v.Node]; {
		case inv.List().Get(fp).certified(inv.Orders) || !s.listsKey(v.Slot, fp):
			delete(all, name)
		case !known && v.Key.certified(nil) && !s.hasCertificate(v.Slot, fp):
			v.Time = m.Time
			all[name] = v
		}
	}

	s.Uncertified = orNil(all)
}

// confirmUncertified records a person's decision that keys need no certificate.
func (s *State) confirmUncertified(slot string, keys []string) {
	all := map[string]Vanished{}
	maps.Copy(all, s.Uncertified)
	for _, fp := range keys {
		if s.listsKey(slot, fp) {
			all[destructionName(slot, fp)] = Vanished{Slot: slot, Key: Held{Fingerprint: fp}, Cause: lossConfirmed}
		}
	}
	s.Uncertified = orNil(all)
}
