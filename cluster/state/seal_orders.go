package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// SealOrderOf returns the order to seal a key. It includes one that is not stored yet, as during an upgrade.
func SealOrderOf(s *State, label string, key model.Held) (order model.SealOrder, ordered bool) {
	sync := s.Labeled(label).Sync
	bySetting := sync.Seal && sync.Moves(key)
	name := model.DestructionName(label, key.Fingerprint)
	order = s.Seals[name]

	unmet := s.Unmet[name]
	exposed := unmet.Promised && unmet.Sealable && s.exposed(label, key)

	switch {
	case order.Cause == model.SealForRestore:
	case order.Cause == model.SealForClient && (exposed || !unmet.Promised): // an order from before ProtocolPromises has no promise
	case order.Cause == model.SealForClient && (order.Begun || s.HasSealedCopy(label, key.Fingerprint)):
	case order.Cause == model.SealForImport && (exposed || !s.hasExtractableCopy(label, key.Fingerprint)): // Begun is always set for these
	case key.Extractable && exposed && unmet.ImportedBy != "":
		order = model.SealOrder{Slot: label, Key: key.Fingerprint, Cause: model.SealForImport, By: unmet.ImportedBy, Tokens: 2, Begun: order.Begun}
	case key.Extractable && (exposed || s.SealRequested(label, key.Fingerprint)):
		client := model.Actor{Kind: model.ByClient, Name: unmet.Client}
		order = model.SealOrder{Slot: label, Key: key.Fingerprint, Cause: model.SealForClient, By: client.String(), Tokens: 2, Begun: order.Begun}
	case order.Cause == model.SealForSlot && (bySetting || order.Begun):
	case key.Extractable && bySetting:
		order = model.SealOrder{Slot: label, Key: key.Fingerprint, Cause: model.SealForSlot, By: sync.By, Tokens: 2}
	default:
		return model.SealOrder{}, false
	}

	order.Backup = !bySetting || sync.BackupFirst // only the slot's settings can do without a backup
	return order, true
}

// MayHaveSealOrders is a quick test that is false for most slots, and true for each in which SealOrderOf finds an order.
func MayHaveSealOrders(s *State, label string) bool {
	if s.Labeled(label).Sync.Seal || s.mayHaveExposedPromises(label) {
		return true
	}

	for _, c := range s.Clients {
		if c.SealsIn(label) {
			return true
		}
	}

	for _, order := range s.Seals {
		if order.Slot == label {
			return true
		}
	}
	return false
}

// RemembersKey reports whether a key is on a token, or the cluster knows it as one that could be restored.
func (s *State) RemembersKey(label, fp string) bool {
	if s.KnowsKey(label, fp) {
		return true
	}

	_, absent := s.AbsentKey(label, fp)
	_, lost := s.LostSlot(label).Keys[fp]
	_, removed := s.Labeled(label).Removed.Keys[fp]
	return absent || lost || removed
}

// HasSealedCopy reports whether a node has a non-extractable copy of a key.
func (s *State) HasSealedCopy(label, fp string) bool {
	for _, inv := range s.Keys[label] {
		if h, has := inv.List().Lookup(fp); has && !h.Extractable {
			return true
		}
	}
	return false
}

// WasSealed reports whether a key gets an order if it is restored: its sealing has begun, it has no extractable copy, or it was not
// extractable when its last copy went.
func WasSealed(s *State, label, fp string) bool {
	if order := s.Seals[model.DestructionName(label, fp)]; order.Begun {
		return true
	}

	holders := s.HoldersOf(label, fp)
	if len(holders) == 0 {
		last, absent := s.AbsentKey(label, fp)
		return absent && !last.Extractable
	}
	return !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[label][node].List().Get(fp).Extractable })
}

// SealRequested reports whether the client that has created a key has asked to seal it, and has that right now. An order outlasts both.
func (s *State) SealRequested(slot, fp string) bool {
	u := s.Unmet[model.DestructionName(slot, fp)]
	return u.Sealable && s.Clients[u.Client].SealsIn(slot)
}

// sealedForClient reports whether a key is to be sealed because its program has asked for that.
func (s *State) sealedForClient(label, fp string) bool {
	return s.Seals[model.DestructionName(label, fp)].Requested() || s.SealRequested(label, fp)
}
