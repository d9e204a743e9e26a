package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A restored cluster starts without the tokens and keys of the lost nodes. This file records which slots and keys the lost cluster had,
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

// KnowsKey reports whether some node has a key in a slot, or remembers that it was removed.
func (s *State) KnowsKey(label, fp string) bool {
	for _, inv := range s.Keys[label] {
		has := inv.List().Has(fp)
		if _, had := inv.Gone[fp]; has || had {
			return true
		}
	}
	return false
}

// ClientsClosedByEvents lists the signing clients that an event has closed, and that nobody has opened, revoked or kept closed, by name.
func (s *State) ClientsClosedByEvents() []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Clients), func(name string) bool { return !s.Clients[name].AwaitsDecision() })
}

// encodeBackup writes the snapshot records for s.Backup. The keys of a lost cluster are too many for one record.
func (s *State) encodeBackup(w *recordWriter) {
	if s.Backup.IsZero() {
		return
	}

	b := s.Backup
	var lost map[string]model.LostSlot
	if b.After != nil {
		after := *b.After
		lost = after.Slots
		after.Slots = nil
		b.After = &after
	}

	b.Keys = nil
	b.Tested = nil
	b.Proved = nil
	w.put(record{Type: "backup", Value: b})
	putAll(w, "backed-up", s.Backup.Keys)
	putAll(w, "tested", s.Backup.Tested)
	putAll(w, "proved", s.Backup.Proved)

	for _, label := range cow.SortedKeys(lost) {
		slot := lost[label]
		slot.Keys = nil
		w.put(record{Type: "lost-slot", Key: label, Value: slot})
		putAll(w, "lost-key", lost[label].Keys)
	}
}

// readLost reads the records that encodeBackup writes after the first.
func (r *reader) readLost(raw rawRecord) error {
	after := r.state.Backup.After
	if after == nil {
		return model.Errorf(model.Internal, "a lost slot without a restore")
	}
	if raw.Type == "lost-slot" {
		r.slot = raw.Key
		return set(&after.Slots, raw.Key, raw.Value)
	}
	return within(after.Slots, r.slot, func(slot *model.LostSlot) error { return set(&slot.Keys, raw.Key, raw.Value) })
}
