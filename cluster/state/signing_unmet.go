package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A PKCS#11 client can ask for attributes that its new key does not get, such as CKA_EXTRACTABLE=false. This file says which of
// them the key still lacks. See seal_promises.go for what follows from that one.

// UnmetOf returns the requested attributes that a key still lacks. NotExtractable is left out while a promise holds without sealing, and
// once no copy of the key is extractable. The result is zero if that leaves nothing to say.
func (s *State) UnmetOf(slot, fp string) model.Unmet {
	u := s.Unmet[model.DestructionName(slot, fp)]
	if !slices.Contains(u.Attributes, model.NotExtractable) {
		return u
	}

	switch {
	case !s.hasExtractableCopy(slot, fp):
		u.Sealable = false
		u.Promised = false
	case !u.Promised || s.exposed(slot, model.Held{Fingerprint: fp}):
		return u
	}

	u.Attributes = slices.DeleteFunc(slices.Clone(u.Attributes), func(a string) bool { return a == model.NotExtractable })
	if len(u.Attributes) == 0 && !u.Promised {
		return model.Unmet{}
	}
	return u
}

func (s *State) hasExtractableCopy(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).Extractable {
			return true
		}
	}
	return false
}

// NeedsUnmet reports whether a record must stay when there are too many. A promise stays while its key could be restored.
func (s *State) NeedsUnmet(u model.Unmet) bool {
	if u.Promised {
		return s.RemembersKey(u.Slot, u.Key)
	}
	return s.KnowsKey(u.Slot, u.Key)
}

// HeldOnlySince reports whether some node has a key, and none has had it before a time.
func (s *State) HeldOnlySince(slot, fp string, since time.Time) bool {
	holders := s.HoldersOf(slot, fp)
	return len(holders) > 0 && !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[slot][node].List().Get(fp).Since.Before(since) })
}
