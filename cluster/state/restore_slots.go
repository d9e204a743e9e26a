package state

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A restored cluster starts without the tokens and keys of the lost nodes. This file says which slots and keys the lost cluster had,
// so that the checklist can wait for the keys, and the keys keep their purposes when they come back.

// LostKeys lists the keys that a slot has, and those that it still misses since an earlier restore.
func (s *State) LostKeys(label string) map[string]model.LostKey {
	keys := map[string]model.LostKey{}
	for fp, k := range s.LostSlot(label).Keys {
		if !s.KnowsKey(label, fp) && !k.GivenUp {
			keys[fp] = k
		}
	}

	for _, node := range cow.SortedKeys(s.Keys[label]) {
		for fp, h := range s.Keys[label][node].List().All() {
			k, seen := keys[fp]
			if !seen {
				k = model.LostKey{Label: h.Label, Bound: true}
			}
			k.Use = commands.StricterUse(k.Use, h.Use)
			k.Bound = k.Bound && (!h.Extractable || h.Obstacle != "")
			keys[fp] = k
		}
	}

	for fp := range keys {
		if _, ordered := s.Destruction(label, fp); ordered {
			delete(keys, fp)
		}
	}

	if len(keys) == 0 {
		return nil // as a snapshot has it
	}
	return keys
}

// LostSlot returns a slot as it was before the last restore. It is zero if the cluster was never restored.
func (s *State) LostSlot(label string) model.LostSlot {
	if s.Backup.After == nil {
		return model.LostSlot{}
	}
	return s.Backup.After.Slots[label]
}

// LostBy returns the keys that a slot had before the last restore of the cluster. It is nil if the slot was created later.
func (s *State) LostBy(slot model.Slot) map[string]model.LostKey {
	if s.Backup.After == nil || !slot.Had(slot.Label, s.Backup.After.Time) {
		return nil
	}
	return s.LostSlot(slot.Label).Keys
}

// formerUse returns the purpose of a key that no node knows. It takes the strictest one from the lost cluster, removed tokens, the record
// of a vanished key, and the backups that the key is being restored from. Empty means neither UseCA nor UseOCSP.
func (s *State) formerUse(label, fp string) string {
	use := commands.StricterUse(s.LostSlot(label).Keys[fp].Use, s.originUse(label, fp))
	use = commands.StricterUse(use, s.Vanished[model.DestructionName(label, fp)].Key.Use)
	for _, p := range s.Packages {
		if p.Backup != nil && p.Slot == label {
			use = commands.StricterUse(use, p.Backup.Uses[fp])
		}
	}
	return use
}
