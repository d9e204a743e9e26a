package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A key's certificate says what the key is for, and signing clients are limited to purposes. So a certificate for another purpose gives
// the key to other clients. This file decides when a certificate counts as such a change.

// ChangesPurpose reports whether a certificate for kind, one of KeyKinds, changes what a key is for. If the key's purpose may be only a
// default, its first certificate is no change, unless a signing client gains the key by it.
func (s *State) ChangesPurpose(slot, fp, kind string) bool {
	if s.KeyKind(slot, fp) == kind {
		return false
	}
	if _, master := s.Escrow.Masters[fp]; master || s.formerUse(slot, fp) != "" || len(s.Certificates.Of(slot, fp, model.KeptPurpose)) > 0 {
		return true
	}

	for _, c := range s.Clients { // keys of earlier releases have no record of a chosen purpose
		if c.Slot == slot && slices.Contains(c.Uses, kind) && !slices.Contains(c.Uses, s.KeyKind(slot, fp)) {
			return true
		}
	}

	for _, inv := range s.Keys[slot] {
		for _, h := range []model.Held{inv.List().Get(fp), inv.Gone[fp].Key} {
			if (h.Certificates > 0 && !h.HasOnlyPlaceholder()) || h.CertsGone != "" {
				return true
			}
		}
	}
	return false
}
