package whereabouts

import (
	"maps"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A key that has had a certificate is expected to have one. This file records the keys that have lost their last certificate
// (State.Uncertified), until they have one again or a person confirms the loss.

// trackCertificates records the keys that a command has left without a certificate, and forgets those that have one again or are gone.
func trackCertificates(s, before *state.State, cmd commands.Command, m model.Meta) {
	if before.Replays(earlier.LostCertificatesUnrecorded) {
		return
	}
	if cow.Same(before.Keys, s.Keys) {
		return
	}

	var changed []model.Vanished // the copies whose certificates may have changed, as they were before
	if c, reports := cmd.(*commands.ReportKeys); reports {
		changed = before.ReportedGone(c, m.Node)
		for _, h := range c.Put {
			if old := before.Keys[c.Slot][m.Node].List().Get(h.Fingerprint); old.Certs != h.Certs || old.Summaries != h.Summaries {
				old.Fingerprint = h.Fingerprint // old is zero if the copy is new
				changed = append(changed, model.Vanished{Slot: c.Slot, Key: old, Node: m.Node, Cause: model.VanishedDeleted})
			}
		}
	} else if c, confirms := cmd.(*commands.ConfirmDeletions); confirms {
		ConfirmUncertified(s, c.Slot, c.Keys)
	} else {
		changed = s.GoneWithTokens(before)
	}

	if len(changed) == 0 {
		return
	}

	all := map[string]model.Vanished{}
	maps.Copy(all, s.Uncertified)
	for _, v := range changed {
		name := model.DestructionName(v.Slot, v.Key.Fingerprint)
		fp := v.Key.Fingerprint
		_, known := all[name]
		switch inv := s.Keys[v.Slot][v.Node]; {
		case inv.List().Get(fp).Certified(inv.Orders) || !s.ListsKey(v.Slot, fp):
			delete(all, name)
		case !known && v.Key.Certified(nil) && !s.HasCertificate(v.Slot, fp):
			v.Time = m.Time
			all[name] = v
		}
	}

	s.Uncertified = model.OrNil(all)
}

// ConfirmUncertified records a person's decision that keys need no certificate.
func ConfirmUncertified(s *state.State, slot string, keys []string) {
	all := map[string]model.Vanished{}
	maps.Copy(all, s.Uncertified)
	for _, fp := range keys {
		if s.ListsKey(slot, fp) {
			all[model.DestructionName(slot, fp)] = model.Vanished{Slot: slot, Key: model.Held{Fingerprint: fp}, Cause: state.LossConfirmed}
		}
	}
	s.Uncertified = model.OrNil(all)
}
