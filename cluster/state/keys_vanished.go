package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file notices keys that disappear without anybody's decision. Once a node has listed a key, the key is on a token, has a
// destruction order, or is in State.Vanished. The only exceptions are that a person has removed the key's last copy, or has removed the
// slot from the last node that had the key.

// VanishedKey returns the record of a key that has vanished. It reports false while the other nodes are about to follow the key's
// deletion, because the slot's setting to follow deletions counts as a decision.
func (s *State) VanishedKey(slot, fp string) (model.Vanished, bool) {
	if len(s.Vanished) == 0 { // fast path: this is called for every key
		return model.Vanished{}, false
	}
	v, found := s.Vanished[model.DestructionName(slot, fp)]
	return v, found && !s.AboutToFollow(slot, fp)
}

// VanishedKeys returns the keys that VanishedKey reports, by slot and label.
func (s *State) VanishedKeys() []model.Vanished {
	list := slices.DeleteFunc(slices.Collect(maps.Values(s.Vanished)), func(v model.Vanished) bool { return s.AboutToFollow(v.Slot, v.Key.Fingerprint) })
	slices.SortFunc(list, func(a, b model.Vanished) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint))
	})
	return list
}

// AboutToFollow reports whether a program has deleted a key on some node, and the other nodes will follow without waiting for a person.
func (s *State) AboutToFollow(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if g := inv.Gone[fp]; !g.Due.IsZero() && !g.Loss && !g.Postponed {
			return true
		}
	}
	return false
}

// LastKnown returns the record of a key on a node. If that node lacks the key, it returns the record of the first node that has it, or
// else the result of AbsentKey.
func (s *State) LastKnown(slot, node, fp string) model.Held {
	if key, held := s.Keys[slot][node].List().Lookup(fp); held {
		return key
	}
	for _, other := range cow.SortedKeys(s.Keys[slot]) {
		if key, held := s.Keys[slot][other].List().Lookup(fp); held {
			return key
		}
	}
	key, _ := s.AbsentKey(slot, fp)
	return key
}

// AbsentKey returns the last record of a key that has vanished, is destroyed, or was removed from its last token.
func (s *State) AbsentKey(slot, fp string) (model.Held, bool) {
	if d, ordered := s.Destruction(slot, fp); ordered {
		return d.Key, true
	}
	if v, found := s.Vanished[model.DestructionName(slot, fp)]; found {
		return v.Key, true
	}
	_, g := s.LastGone(slot, fp)
	return g.Key, g.Key.Fingerprint != "" && !s.ListsKey(slot, fp)
}

// AbsentKeys returns the keys of a slot that AbsentKey finds, by fingerprint.
func (s *State) AbsentKeys(slot string) map[string]model.Held {
	keys := map[string]model.Held{}
	for _, inv := range s.Keys[slot] {
		for fp := range inv.Gone {
			if h, absent := s.AbsentKey(slot, fp); absent {
				keys[fp] = h
			}
		}
	}

	for _, v := range s.Vanished {
		if v.Slot == slot {
			keys[v.Key.Fingerprint] = v.Key
		}
	}

	for _, d := range s.Destroyed {
		if d.Slot == slot {
			keys[d.Key.Fingerprint] = d.Key
		}
	}
	return keys
}

// LastGone returns the latest removal of a key from a token.
func (s *State) LastGone(slot, fp string) (node string, last model.Gone) {
	for name, inv := range s.Keys[slot] {
		if g, gone := inv.Gone[fp]; gone && (node == "" || cmp.Or(g.At.Compare(last.At), cmp.Compare(name, node)) > 0) {
			node = name
			last = g
		}
	}
	return node, last
}

// Expects reports whether a key should be in a slot but is missing: it has vanished, or is not restored yet.
func (s *State) Expects(slot, fp string) bool {
	_, vanished := s.Vanished[model.DestructionName(slot, fp)]
	_, lost := s.LostSlot(slot).Keys[fp]
	_, ordered := s.Destruction(slot, fp)
	if s.Replays(earlier.VanishedKeysUnrecorded) {
		return false
	}
	return vanished || (lost && !ordered && !s.KnowsKey(slot, fp))
}

// ExpectsAll reports whether a slot is expected to have all the keys. A slot's uses do not limit the keys that other programs put into
// it, so the uses must not keep such keys from being restored.
func (s *State) ExpectsAll(slot string, keys []string) bool {
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(fp string) bool { return !s.Expects(slot, fp) })
}

// ReportedGone returns the keys that a node's report removes.
func (s *State) ReportedGone(r *commands.ReportKeys, node string) (gone []model.Vanished) {
	for _, fp := range r.Remove {
		if h, had := s.Keys[r.Slot][node].List().Lookup(fp); had && r.Loses(h) {
			gone = append(gone, model.Vanished{Slot: r.Slot, Key: h, Node: node, Cause: model.VanishedDeleted})
		}
	}
	return gone
}

// GoneWithTokens returns the keys of the tokens that have left, except where a person has removed the slot from a node.
func (s *State) GoneWithTokens(before *State) (gone []model.Vanished) {
	for _, slot := range cow.SortedKeys(before.Keys) {
		for _, node := range cow.SortedKeys(before.Keys[slot]) {
			_, member := s.Nodes[node]
			_, seated := s.Slots[slot].Seats[node]
			if s.Keys[slot][node].List().Len() > 0 || (member && !seated) {
				continue
			}
			cause := model.VanishedWithNode
			if member {
				cause = model.VanishedWithToken
			}
			for _, fp := range slices.Sorted(before.Keys[slot][node].List().Fingerprints()) {
				gone = append(gone, model.Vanished{Slot: slot, Key: before.Keys[slot][node].List().Get(fp), Node: node, Cause: cause})
			}
		}
	}

	return gone
}

// GoneEarlier returns the keys that were removed from tokens under VanishedKeysUnrecorded.
func (s *State) GoneEarlier() (gone []model.Vanished) {
	for _, slot := range cow.SortedKeys(s.Keys) {
		for _, node := range cow.SortedKeys(s.Keys[slot]) {
			for _, fp := range cow.SortedKeys(s.Keys[slot][node].Gone) {
				if last, g := s.LastGone(slot, fp); last == node {
					gone = append(gone, model.Vanished{Slot: slot, Key: g.Key, Node: node, Cause: model.VanishedDeleted})
				}
			}
		}
	}
	return gone
}

// AccountsFor reports whether a key has not vanished: it is on a token, has a destruction order, or a person has removed its last copy.
func (s *State) AccountsFor(before *State, v model.Vanished) bool {
	fp := v.Key.Fingerprint
	_, ordered := s.Destruction(v.Slot, fp)
	if ordered {
		return true
	}

	for node, inv := range s.Keys[v.Slot] {
		g := inv.Gone[fp]
		decided := g.Confirmed && !g.At.Before(v.Key.Since) // a removal before the key came back does not count
		if inv.List().Has(fp) || (decided && before.removalCovers(node, v)) {
			return true
		}
	}
	return false
}
