package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A restored key is to have the protections that it had: a token that is guarded as well as one that had it, and its seal. This file
// records them, and says where a key may go.

// AddProtections completes the records of a slot's keys, in place. It keeps what an unfinished restore has recorded.
func (s *State) AddProtections(label string, keys map[string]model.LostKey) {
	for fp, k := range keys {
		k.Sealed = WasSealed(s, label, fp) || s.sealedForClient(label, fp) // the last backup of a key is from just before it was sealed
		if earlier, awaited := s.LostSlot(label).Keys[fp]; awaited && (s.Unfinished() || !s.ListsKey(label, fp)) {
			k.Guard = earlier.Guard
			k.Only = earlier.Only
		} else {
			k.Guard, k.Only = s.placesOf(label, fp)
		}
		keys[fp] = k
	}
}

// placesOf returns LostKey.Guard and LostKey.Only for a key. Tokens that wait for admission do not count.
func (s *State) placesOf(label, fp string) (guard string, only model.List[string]) {
	slot := s.Slots[label]
	waits := func(node string) bool { return slot.Seats[node].Waits }
	holders := slices.DeleteFunc(s.HoldersOf(label, fp), waits)
	if len(holders) == 0 {
		return "", only
	}

	strictness := func(node string) int { return slot.Seats[node].Vacancy().Strictness() }
	if weakest := slices.MinFunc(holders, func(a, b string) int { return strictness(a) - strictness(b) }); strictness(weakest) > 0 {
		guard = slot.Seats[weakest].Mode
	}

	copied := slot.Sync.Mode == model.Automatic || slot.Sync.Mode == model.ByDevice
	if !copied && len(holders) < len(slices.DeleteFunc(cow.SortedKeys(slot.Seats), waits)) {
		only = model.ListOf(holders...)
	}
	return guard, only
}

// WeakensKey reports whether a key of the lost cluster needs a person's decision to go to a node, because the token there is guarded less
// than all that had the key. No further decision is needed if a security officer has chosen that mode in place of a sufficient one, or has
// admitted the token as an additional one.
func (s *State) WeakensKey(label, node, fp string) bool {
	lost := s.LostSlot(label)
	k := lost.Keys[fp]
	seat, seated := s.Slots[label].Seats[node]
	if !seated || !k.NeedsMoreThan(seat.Vacancy()) {
		return false
	}
	// The mode is that of the restored backup, and a later one or another history may have had a stricter one.
	if (lost.AsOf > 0 || lost.Later || k.Offered) && s.Unfinished() {
		return true
	}

	pairs, _ := s.replacedTokens(s.Slots[label], lost.Access.Tokens)
	was, paired := pairs[node]
	return paired && k.Strictness() > was.Strictness()
}

// HadMixedGuards reports whether some tokens of a slot were guarded less than others when its cluster was lost.
func (s *State) HadMixedGuards(label string) bool {
	tokens := s.LostSlot(label).Access.Tokens
	return slices.ContainsFunc(tokens, func(t model.LostToken) bool { return t.Strictness() != tokens[0].Strictness() })
}

// lackedKey reports whether a node of the lost cluster did not have a key, in a slot that does not copy keys automatically.
func (s *State) lackedKey(label, node, fp string) bool {
	only := s.LostSlot(label).Keys[fp].Only.Items()
	return len(only) > 0 && !slices.Contains(only, node) && slices.Contains(s.Backup.After.Nodes, node)
}

// KeptFrom reports whether a node is not meant to get a key of the lost cluster, so that nothing should wait for a copy there.
func (s *State) KeptFrom(label, node, fp string) bool {
	return s.lackedKey(label, node, fp) || s.WeakensKey(label, node, fp)
}

// WeakenedKeys returns the access that restoring keys on a node adds according to WeakensKey. A list of MaxActKeys keys may be truncated, so
// it stands for all keys that are missing.
func (s *State) WeakenedKeys(slot model.Slot, node string, keys []model.ActKey) (changes []access.Change) {
	lost := s.LostSlot(slot.Label).Keys
	var prints []string
	for _, k := range keys {
		prints = append(prints, k.Fingerprint)
	}
	if len(keys) >= model.MaxActKeys {
		prints = slices.DeleteFunc(cow.SortedKeys(lost), func(fp string) bool { return s.ListsKey(slot.Label, fp) && !slices.Contains(prints, fp) })
	}

	for _, fp := range prints {
		if s.WeakensKey(slot.Label, node, fp) {
			changes = append(changes, lost[fp].WeakenedBy(slot, node, fp)...)
		}
	}
	return changes
}
