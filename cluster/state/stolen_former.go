package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A thief also gets the tokens that had left their slots, because they stay in the HSM with their keys. All tokens of a node that a forced
// recovery has left behind are such tokens.

// RemovedMember returns what is known of a node that a forced recovery has left behind, unless it is a member again or was declared stolen.
func (s *State) RemovedMember(name string) (model.Node, bool) {
	if s.Replays(earlier.RemovedTokensNotStolen) {
		return model.Node{}, false
	}
	if _, member := s.Nodes[name]; member {
		return model.Node{}, false
	}

	for _, f := range slices.Backward(s.Forced) {
		for _, l := range f.Left {
			if l.Node != name || len(l.Keys) == 0 {
				continue
			}

			n := model.Node{Name: name, Key: l.Keys[0], Serial: l.Serial}
			for _, key := range l.Keys[1:] {
				n.Past = append(n.Past, model.PastIdentity{Key: key})
			}
			_, left := s.LeftBehind(n.Key) // it may have joined again under another name
			return n, left && !s.Barred(n.Key)
		}
	}
	return model.Node{}, false
}

// removedTokensOf returns the tokens of a node that have left a slot, and that are neither initialized again nor back in a slot.
func (s *State) removedTokensOf(slot model.Slot, node string) []model.RemovedToken {
	if s.Replays(earlier.RemovedTokensNotStolen) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(slot.Removed.Tokens), func(t model.RemovedToken) bool {
		return t.Node != node || t.Serial == "" || s.NowIn(slot, t) != ""
	})
}

// RemovedSerials returns the serial numbers of the tokens of a node that have left their slots.
func (s *State) RemovedSerials(node string) (serials []string) {
	for _, slot := range s.AllSlots() {
		for _, t := range s.removedTokensOf(slot, node) {
			serials = append(serials, t.Serial)
		}
	}
	return serials
}

// withRemovedKeys adds the keys that may be on the removed tokens of a node to those that it holds. A slot does not remember which of its
// keys such a token had, and a date proves nothing about a key that was restored, so all keys of the slot count.
func (s *State) withRemovedKeys(keys []model.StolenKey, node string) []model.StolenKey {
	listed := map[string]bool{}
	for _, k := range keys {
		listed[k.Name()] = true
	}

	for _, slot := range s.AllSlots() {
		tokens := s.removedTokensOf(slot, node)
		at := slices.IndexFunc(tokens, func(t model.RemovedToken) bool { return t.Keys > 0 || !t.Listed })
		if at < 0 {
			continue
		}

		known := s.keysEverIn(slot)
		for _, fp := range cow.SortedKeys(known) {
			k := model.StolenKey{Slot: slot.Label, Mode: tokens[at].Mode, Key: known[fp], Former: true}
			if !listed[k.Name()] {
				listed[k.Name()] = true
				keys = append(keys, k)
			}
		}
	}
	return keys
}

// keysEverIn returns the keys that a slot has or is known to have had, by fingerprint.
func (s *State) keysEverIn(slot model.Slot) map[string]model.Held {
	known := map[string]model.Held{}
	for fp, k := range slot.Removed.Keys {
		known[fp] = model.Held{Fingerprint: fp, Label: cmp.Or(k.Label, model.Clip(fp)), Use: k.Use}
	}
	if s.Slots[slot.Label].ID() != slot.ID() {
		return known
	}

	for _, name := range cow.SortedKeys(s.Destroyed) {
		if d := s.Destroyed[name]; slot.Had(d.Slot, d.Time) {
			known[d.Key.Fingerprint] = d.Key
		}
	}
	for _, node := range cow.SortedKeys(s.Keys[slot.Label]) {
		for fp, h := range s.Keys[slot.Label][node].List().All() {
			known[fp] = h
		}
	}
	return known
}
