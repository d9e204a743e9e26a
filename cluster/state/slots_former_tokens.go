package state

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// WithSeatRetired returns the slot with the token of a node moved to Slot.Removed.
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

// NowIn returns the label of the slot that now has t, a removed token of the slot left, or "". Serial numbers are not unique, so a token
// on another node or module counts only if it has brought keys of left.
func (s *State) NowIn(left model.Slot, t model.RemovedToken) string {
	for _, label := range cow.SortedKeys(s.Slots) {
		for node, seat := range s.Slots[label].Seats {
			if t.Serial != "" && seat.Serial == t.Serial && ((node == t.Node && seat.Module == t.Module) || slices.Contains(seat.From.Items(), left.ID())) {
				return label
			}
		}
	}
	return ""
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
