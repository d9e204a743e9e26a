package state

import (
	"maps"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// WithSeatRetired returns the slot with the token of a node moved to Former.
func (s *State) WithSeatRetired(slot model.Slot, node string, m model.Meta) model.Slot {
	seat := slot.Seats[node]
	held := s.Keys[slot.Label][node]
	slot.Seats = cow.Without(slot.Seats, node)
	if s.Replays(earlier.RemovedTokensForgotten) {
		return slot
	}

	slot.Removed.Tokens = append(slot.Removed.Without(node, seat.Serial),
		model.RemovedToken{Node: node, Module: seat.Module, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted,
			Level: seat.Level, Waited: seat.Waits, Keys: held.List().Len(), Listed: !held.Reported.IsZero(), Time: m.Time})

	keys := RemovedKeys(maps.Clone(slot.Removed.Keys))
	for fp, h := range held.List().All() {
		if !s.admittedTokenHas(slot, fp) {
			keys.Add(fp, model.RemovedKey{Label: h.Label, Use: h.Use})
		}
	}

	for fp, g := range held.Gone {
		if !s.admittedTokenHas(slot, fp) {
			keys.Add(fp, model.RemovedKey{Label: g.Key.Label, Use: g.Key.Use, Deleted: true})
		}
	}
	slot.Removed.Keys = keys
	return slot
}

// admittedTokenHas reports whether an admitted token of a slot has a key.
func (s *State) admittedTokenHas(slot model.Slot, fp string) bool {
	for node, seat := range slot.Seats {
		if s.Keys[slot.Label][node].List().Has(fp) && !seat.Waits {
			return true
		}
	}
	return false
}

// RemovedKeys collects keys in a map that the caller owns.
type RemovedKeys map[string]model.RemovedKey

// Add records a key. A key that is known keeps its label and the stricter purpose, and counts as deleted only if both records say so.
func (keys *RemovedKeys) Add(fp string, k model.RemovedKey) {
	if old, known := (*keys)[fp]; known {
		k = model.RemovedKey{Label: old.Label, Use: commands.StricterUse(old.Use, k.Use), Deleted: old.Deleted && k.Deleted}
	}
	if *keys == nil {
		*keys = RemovedKeys{}
	}
	(*keys)[fp] = k
}

// HeldUse converts one of KeyKinds to the form of Held.Use.
func HeldUse(kind string) string {
	if kind == model.UseOther {
		return ""
	}
	return kind
}

// LostBy returns the keys that a slot had before the last restore of the cluster. It is nil if the slot was created later.
func (s *State) LostBy(slot model.Slot) map[string]model.LostKey {
	if s.Backup.After == nil || !slot.Had(slot.Label, s.Backup.After.Time) {
		return nil
	}
	return s.LostSlot(slot.Label).Keys
}

// CheckRemovedLimit refuses a new token if there would be no room to remember it when it is removed.
func (s *State) CheckRemovedLimit(label string) error {
	switch slot := s.Labeled(label); {
	case slot.Label == "" && len(s.Removed) >= model.MaxRemoved:
		return model.Refuse("removed-full", len(s.Removed))
	case len(slot.Removed.Tokens) >= model.MaxRemovedTokens || len(slot.Removed.Keys) >= model.MaxRemovedKeys:
		return model.Refuse("former-full", label)
	}
	return nil
}

// putSlot writes a slot, and then its seats and former keys, which are too many for one record.
func (w *recordWriter) putSlot(kind, name string, slot model.Slot) {
	seats := slot.Seats
	keys := slot.Removed.Keys
	slot.Seats = nil
	slot.Removed.Keys = nil
	w.put(record{Type: kind, Key: name, Value: slot})
	putAll(w, "seat", seats)
	putAll(w, kind+"-key", keys)
}

// readFormer reads the records of removed slots and former keys.
func (r *reader) readFormer(raw rawRecord) error {
	add := func(slot *model.Slot) error { return set(&slot.Removed.Keys, raw.Key, raw.Value) }
	switch raw.Type {
	case "slot-key":
		return within(r.state.Slots, r.slot, add)
	case "removed-key":
		return within(r.state.Removed, r.slot, add)
	}
	r.slot = raw.Key
	return set(&r.state.Removed, raw.Key, raw.Value)
}
