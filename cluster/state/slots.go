package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// KeyKind returns the purpose of a key in a slot, as far as any node knows it: one of HeldKinds.
func (s *State) KeyKind(slot, fingerprint string) string {
	if _, master := s.Escrow.Masters[fingerprint]; master {
		return model.UseEscrow
	}
	return KindOfUse(s.HeldPurpose(slot, fingerprint))
}

// Deselect removes a deleted account from all slots, because a later account with that name is another person.
func (s *State) Deselect(account string) {
	for _, slots := range []*map[string]model.Slot{&s.Slots, &s.Removed} {
		for _, name := range cow.SortedKeys(*slots) {
			slot := (*slots)[name]
			if at := slices.Index(slot.Settings.Selected, account); at >= 0 {
				slot.Settings.Selected = slices.Delete(slices.Clone(slot.Settings.Selected), at, at+1)
				*slots = cow.With(*slots, name, slot)
			}
		}
	}
}

// RestrictionsOf returns the restrictions of a slot, or nil if it has none.
func (s *State) RestrictionsOf(label string) *model.Restrictions {
	slot := s.Labeled(label)
	if slot.Settings.Version == 0 && !slot.HasOwnRules() {
		return nil
	}
	return &model.Restrictions{Cluster: s.Cluster.ID, Settings: slot.Settings, Isolated: slot.Isolated, Policies: slot.OwnPolicies()}
}

// ExpectsAll reports whether a slot is expected to have all the keys. A slot's uses do not limit the keys that other programs put into
// it, so the uses must not keep such keys from being restored.
func (s *State) ExpectsAll(slot string, keys []string) bool {
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(fp string) bool { return !s.Expects(slot, fp) })
}

// KindsOf returns the distinct kinds of the given keys of a slot, in the order of HeldKinds.
func (s *State) KindsOf(slot string, prints []string) []string {
	found := map[string]bool{}
	for _, fp := range prints {
		found[s.KeyKind(slot, fp)] = true
		if len(found) == len(model.HeldKinds()) {
			break
		}
	}
	return slices.DeleteFunc(model.HeldKinds(), func(kind string) bool { return !found[kind] })
}

// ofBackup returns the availability of a key in a backup. If the backup needs a wrapping key that no usable token has, the key depends on
// shares that Keyferry has never seen.
func (c Copies) ofBackup(f model.StoredBackup) model.Availability {
	proves := func(node string) bool {
		return c.Tokens[node] == model.Usable && c.s.Slots[c.slot].HasWrappingKey(node)
	}
	if f.Under == "" || slices.ContainsFunc(cow.SortedKeys(c.Tokens), proves) {
		return model.Restorable
	}
	return model.LockedOut
}
