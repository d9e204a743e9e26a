package fsm

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// A restored key is to have the protections that it had: a token that is guarded as well as one that had it, and its seal. This file
// records them, and says where a key may go.

// addProtections completes the records of a slot's keys, in place. It keeps what an unfinished restore has recorded.
func (s *State) addProtections(label string, keys map[string]LostKey) {
	for fp, k := range keys {
		k.Sealed = WasSealed(s, label, fp) || s.sealedForClient(label, fp) // the last backup of a key is from just before it was sealed
		if earlier, awaited := s.lostSlot(label).Keys[fp]; awaited && (s.Unfinished() || !s.listsKey(label, fp)) {
			k.Guard = earlier.Guard
			k.Only = earlier.Only
		} else {
			k.Guard, k.Only = s.placesOf(label, fp)
		}
		keys[fp] = k
	}
}

// placesOf returns LostKey.Guard and LostKey.Only for a key. Tokens that wait for admission do not count.
func (s *State) placesOf(label, fp string) (guard string, only List[string]) {
	slot := s.Slots[label]
	waits := func(node string) bool { return slot.Seats[node].Waits }
	holders := slices.DeleteFunc(s.holdersOf(label, fp), waits)
	if len(holders) == 0 {
		return "", only
	}

	strictness := func(node string) int { return slot.Seats[node].vacancy().strictness() }
	if weakest := slices.MinFunc(holders, func(a, b string) int { return strictness(a) - strictness(b) }); strictness(weakest) > 0 {
		guard = slot.Seats[weakest].Mode
	}

	copied := slot.Sync.Mode == Automatic || slot.Sync.Mode == ByDevice
	if !copied && len(holders) < len(slices.DeleteFunc(sorted(slot.Seats), waits)) {
		only = ListOf(holders...)
	}
	return guard, only
}

func (k LostKey) strictness() int { return Vacancy{Mode: cmp.Or(k.Guard, Generated)}.strictness() }

// NeedsMoreThan reports whether each token that had the key was guarded better than v.
func (k LostKey) NeedsMoreThan(v Vacancy) bool {
	return k.Guard != "" && k.strictness() > v.strictness()
}

// weakenedBy returns the access that the token of a node adds to a lost key, because it is guarded less than those that had the key.
func (k LostKey) weakenedBy(slot Slot, node, fp string) []access.Change {
	seat := slot.Seats[node]
	if !k.NeedsMoreThan(seat.vacancy()) {
		return nil
	}

	before := tokenGrants(FormerToken{Node: node, Serial: seat.Serial, Mode: k.Guard})
	after := tokenGrants(FormerToken{Node: node, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept})
	changes := access.Widened(before, inSlot(slot.Label, after))
	for i := range changes {
		changes[i].Key = fp
	}
	return changes
}

// WeakensKey reports whether a key of the lost cluster needs a person's decision to go to a node, because the token there is guarded less
// than all that had the key. No further decision is needed if a security officer has chosen that mode in place of a sufficient one, or has
// admitted the token as an additional one.
func (s *State) WeakensKey(label, node, fp string) bool {
	lost := s.lostSlot(label)
	k := lost.Keys[fp]
	seat, seated := s.Slots[label].Seats[node]
	if !seated || !k.NeedsMoreThan(seat.vacancy()) {
		return false
	}
	// The mode is that of the restored backup, and a later one or another history may have had a stricter one.
	if (lost.AsOf > 0 || lost.Later || k.Offered) && s.Unfinished() {
		return true
	}

	pairs, _ := s.replacedTokens(s.Slots[label], lost.Access.Tokens)
	was, paired := pairs[node]
	return paired && k.strictness() > was.strictness()
}

// HadMixedGuards reports whether some tokens of a slot were guarded less than others when its cluster was lost.
func (s *State) HadMixedGuards(label string) bool {
	tokens := s.lostSlot(label).Access.Tokens
	return slices.ContainsFunc(tokens, func(t LostToken) bool { return t.strictness() != tokens[0].strictness() })
}

// lackedKey reports whether a node of the lost cluster did not have a key, in a slot that does not copy keys automatically.
func (s *State) lackedKey(label, node, fp string) bool {
	only := s.lostSlot(label).Keys[fp].Only.Items()
	return len(only) > 0 && !slices.Contains(only, node) && slices.Contains(s.Backup.After.Nodes, node)
}

// KeptFrom reports whether a node is not meant to get a key of the lost cluster, so that nothing should wait for a copy there.
func (s *State) KeptFrom(label, node, fp string) bool {
	return s.lackedKey(label, node, fp) || s.WeakensKey(label, node, fp)
}

// weakenedKeys returns the access that restoring keys on a node adds according to WeakensKey. A list of MaxActKeys keys may be truncated, so
// it stands for all keys that are missing.
func (s *State) weakenedKeys(slot Slot, node string, keys []ActKey) (changes []access.Change) {
	lost := s.lostSlot(slot.Label).Keys
	var prints []string
	for _, k := range keys {
		prints = append(prints, k.Fingerprint)
	}
	if len(keys) >= MaxActKeys {
		prints = slices.DeleteFunc(sorted(lost), func(fp string) bool { return s.listsKey(slot.Label, fp) && !slices.Contains(prints, fp) })
	}

	for _, fp := range prints {
		if s.WeakensKey(slot.Label, node, fp) {
			changes = append(changes, lost[fp].weakenedBy(slot, node, fp)...)
		}
	}
	return changes
}
