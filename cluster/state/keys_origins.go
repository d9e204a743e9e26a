package state

import (
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// This file keeps keys from losing their protections (guards) by moving to another slot. Keys that come into a slot on a token, from a
// backup or from escrow may be known in other slots, current or removed. Those slots are the origins of the keys. A slot without guards
// or keys of its own inherits the guards of the origin. Access that is still wider than in the origin needs approval.

// Origins returns the sorted IDs of the other slots that have or had some of the keys with the fingerprints in prints. Keys that the
// current slot with the label knows are already under its guards, and do not count. If a removed slot with the same label knows a key,
// only that slot counts as the key's origin.
func (s *State) Origins(label string, prints []string) []string {
	if s.Replays(earlier.RemovedTokensForgotten) {
		return nil
	}

	var namesakes, others []model.Slot
	for _, slot := range s.AllSlots() {
		switch {
		case slot.Label != label:
			others = append(others, slot)
		case s.IsCurrent(slot):
			prints = s.unknownTo(prints, slot)
		default:
			namesakes = append(namesakes, slot)
		}
	}

	return slices.Sorted(slices.Values(append(s.SlotsWithKeys(namesakes, prints), s.SlotsWithKeys(others, s.unknownTo(prints, namesakes...))...)))
}

// unknownTo returns the keys that none of the slots knows.
func (s *State) unknownTo(prints []string, slots ...model.Slot) []string {
	return slices.DeleteFunc(slices.Clone(prints), func(fp string) bool {
		return slices.ContainsFunc(slots, func(slot model.Slot) bool { return s.Knows(slot, fp) })
	})
}

// SlotsWithKeys returns the IDs of the slots that know some of the keys.
func (s *State) SlotsWithKeys(slots []model.Slot, prints []string) (ids []string) {
	for _, slot := range slots {
		if slices.ContainsFunc(prints, func(fp string) bool { return s.Knows(slot, fp) }) {
			ids = append(ids, slot.ID())
		}
	}
	return ids
}

// Knows reports whether a key is or was under the guards of a slot. Keys on a token that waits for admission are not.
func (s *State) Knows(slot model.Slot, fp string) bool {
	if _, former := slot.Removed.Keys[fp]; former || !s.IsCurrent(slot) {
		return former
	}
	for node, inv := range s.Keys[slot.Label] {
		has := inv.List().Has(fp)
		if _, had := inv.Gone[fp]; (has || had) && !slot.Seats[node].Waits {
			return true
		}
	}
	d, _ := s.Destruction(slot.Label, fp)
	e := s.Escrow.Keys[fp]
	_, lost := s.LostBy(slot)[fp]
	return lost || slot.Had(d.Slot, d.Time) || slot.Had(e.Slot, e.Time)
}

// OriginsOfCommand returns the slots whose keys or token a command brings into the command's slot. Only acts do that.
func (s *State) OriginsOfCommand(cmd commands.Command) []model.Slot {
	if act, begins := cmd.(*commands.BeginAct); begins {
		return s.SlotsWithIDs(OriginsOfAct(act, s))
	}
	return nil
}

// OriginsOfAct returns the IDs of the slots whose keys or token an act brings into its slot. If a token returns to the slot that it has left,
// that slot is among them.
func OriginsOfAct(c *commands.BeginAct, s *State) []string {
	if s.Replays(earlier.RemovedTokensForgotten) {
		return nil
	}

	var ids []string
	switch c.Act {
	case model.ActBackupRestore, model.ActEscrowRecover:
		prints := []string{}
		home := c.Slot
		for _, k := range c.Keys.Items() {
			prints = append(prints, k.Fingerprint)
		}
		if c.Act == model.ActEscrowRecover && len(prints) > 0 {
			home = s.Escrow.Keys[prints[0]].Slot
		}
		// The slot in which the backup or the copy in escrow was made always counts, even if the target slot knows the key. Anyone with a
		// token's code can put an object with the key's fingerprint on that token.
		homes := slices.DeleteFunc(s.AllSlots(), func(slot model.Slot) bool { return slot.Label != home || (slot.Label == c.Slot && s.IsCurrent(slot)) })
		ids = append(s.Origins(c.Slot, prints), s.SlotsWithKeys(homes, prints)...)
	case model.ActSlotCreate:
		ids = c.From.Items()
		for _, slot := range s.AllSlots() { // serial numbers are not unique, so under another label only the keys count
			if _, known := slot.Removed.Token(c.Module, c.Token); known && slot.Label == c.Slot {
				ids = append(ids, slot.ID())
			}
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// WithInheritedGuards returns slot with the allowed purposes and accounts of the first origin in which they were set. A slot that has
// such settings or keys of its own is returned unchanged.
func (s *State) WithInheritedGuards(slot model.Slot, origins []model.Slot) model.Slot {
	at := slices.IndexFunc(origins, func(o model.Slot) bool { return o.Settings.Version > 0 })
	if at < 0 || slot.Settings.Version > 0 || len(slot.Removed.Keys) > 0 {
		return slot
	}
	for _, inv := range s.Keys[slot.Label] {
		if inv.List().Len() > 0 {
			return slot
		}
	}
	slot.Settings = origins[at].Settings
	slot.Settings.Name = ""
	return slot
}

// AccessBeyondOrigin returns the access to keys that is wider in slot than in origin. seat is the token that brings or receives the keys.
// If key is set, only the access to that key is compared.
func (s *State) AccessBeyondOrigin(origin, slot model.Slot, seat model.Seat, key *KeyFacts) []access.Change {
	g := s.AccessInputs()
	if origin.ID() != slot.ID() {
		g = s.accessInputsOf(origin)
	}

	changes := access.Widened(g.all(origin, key), s.AccessInputs().all(slot, key))
	if _, known := origin.Removed.Token(seat.Module, seat.Serial); !known && origin.ID() != slot.ID() {
		if high := origin.HighestLevel(); model.LowersLevel(high, seat.Level) {
			changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level), Was: new(levelLimit(origin.Label, model.Seat{}, high))})
		}
	}

	for i := range changes {
		changes[i].From = origin.Label
	}
	return changes
}

// levelLimit returns the grant that says that the keys of a slot are on a token with a security level.
func levelLimit(label string, seat model.Seat, level int) access.Grant {
	return access.Grant{Way: access.Level, Name: strconv.Itoa(level), Slot: label, Node: seat.Node, Token: seat.Serial}
}

// originUse returns the purpose that a key had in a slot before its token left, or in the origins of the slot's tokens.
func (s *State) originUse(label, fp string) string {
	slot := s.Slots[label]
	use := slot.Removed.Keys[fp].Use
	seen := map[model.List[string]]bool{{}: true}
	for _, seat := range slot.Seats {
		if !seen[seat.From] {
			for _, origin := range s.SlotsWithIDs(seat.From.Items()) {
				use = commands.StricterUse(use, s.UseIn(origin, fp))
			}
			seen[seat.From] = true
		}
	}
	return use
}

// UseIn returns the purpose of a key in a current or removed slot, in the form of Held.Use.
func (s *State) UseIn(slot model.Slot, fp string) string {
	use := slot.Removed.Keys[fp].Use
	if s.IsCurrent(slot) {
		use = commands.StricterUse(use, s.LostBy(slot)[fp].Use)
		for _, inv := range s.Keys[slot.Label] {
			use = commands.StricterUse(commands.StricterUse(use, inv.List().Get(fp).Use), inv.Gone[fp].Key.Use)
		}
	}
	return use
}
