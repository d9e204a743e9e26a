package fsm

import (
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file keeps keys from losing their protections (guards) by moving to another slot. Keys that come into a slot on a token, from a
// backup or from escrow may be known in other slots, current or removed. Those slots are the origins of the keys. A slot without guards
// or keys of its own inherits the guards of the origin. Access that is still wider than in the origin needs approval.

// Origins returns the sorted IDs of the other slots that have or had some of the keys with the fingerprints in prints. Keys that the
// current slot with the label knows are already under its guards, and do not count. If a removed slot with the same label knows a key,
// only that slot counts as the key's origin.
func (s *State) Origins(label string, prints []string) []string {
	if s.replays(removedTokensForgotten) {
		return nil
	}

	var namesakes, others []Slot
	for _, slot := range s.allSlots() {
		switch {
		case slot.Label != label:
			others = append(others, slot)
		case s.isCurrent(slot):
			prints = s.unknownTo(prints, slot)
		default:
			namesakes = append(namesakes, slot)
		}
	}

	return slices.Sorted(slices.Values(append(s.slotsWithKeys(namesakes, prints), s.slotsWithKeys(others, s.unknownTo(prints, namesakes...))...)))
}

// unknownTo returns the keys that none of the slots knows.
func (s *State) unknownTo(prints []string, slots ...Slot) []string {
	return slices.DeleteFunc(slices.Clone(prints), func(fp string) bool {
		return slices.ContainsFunc(slots, func(slot Slot) bool { return s.knows(slot, fp) })
	})
}

// slotsWithKeys returns the IDs of the slots that know some of the keys.
func (s *State) slotsWithKeys(slots []Slot, prints []string) (ids []string) {
	for _, slot := range slots {
		if slices.ContainsFunc(prints, func(fp string) bool { return s.knows(slot, fp) }) {
			ids = append(ids, slot.ID())
		}
	}
	return ids
}

// allSlots returns the current slots and then the removed ones, each in order.
func (s *State) allSlots() []Slot {
	all := make([]Slot, 0, len(s.Slots)+len(s.Removed))
	for _, slots := range []map[string]Slot{s.Slots, s.Removed} {
		for _, name := range sorted(slots) {
			all = append(all, slots[name])
		}
	}
	return all
}

// isCurrent reports whether slot is in State.Slots, and is not a removed slot with the same label.
func (s *State) isCurrent(slot Slot) bool {
	now, there := s.Slots[slot.Label]
	return there && now.Created.Equal(slot.Created)
}

// withIDs returns the slots with the given IDs that are still known.
func (s *State) withIDs(ids []string) []Slot {
	if len(ids) == 0 {
		return nil
	}
	return slices.DeleteFunc(s.allSlots(), func(slot Slot) bool { return !slices.Contains(ids, slot.ID()) })
}

// knows reports whether a key is or was under the guards of a slot. Keys on a token that waits for admission are not.
func (s *State) knows(slot Slot, fp string) bool {
	if _, former := slot.Former.Keys[fp]; former || !s.isCurrent(slot) {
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
	_, lost := s.lostBy(slot)[fp]
	return lost || slot.had(d.Slot, d.Time) || slot.had(e.Slot, e.Time)
}

// originsOf returns the slots whose keys or token a command brings into the command's slot. Only acts do that.
func (s *State) originsOf(cmd Command) []Slot {
	if act, begins := cmd.(*BeginAct); begins {
		return s.withIDs(act.origins(s))
	}
	return nil
}

// origins returns the IDs of the slots whose keys or token an act brings into its slot. If a token returns to the slot that it has left,
// that slot is among them.
func (c *BeginAct) origins(s *State) []string {
	if s.replays(removedTokensForgotten) {
		return nil
	}

	var ids []string
	switch c.Act {
	case backupRestore, escrowRecover:
		prints := []string{}
		home := c.Slot
		for _, k := range c.Keys.Items() {
			prints = append(prints, k.Fingerprint)
		}
		if c.Act == escrowRecover && len(prints) > 0 {
			home = s.Escrow.Keys[prints[0]].Slot
		}
		// The slot in which the backup or the copy in escrow was made always counts, even if the target slot knows the key. Anyone with a
		// token's code can put an object with the key's fingerprint on that token.
		homes := slices.DeleteFunc(s.allSlots(), func(slot Slot) bool { return slot.Label != home || (slot.Label == c.Slot && s.isCurrent(slot)) })
		ids = append(s.Origins(c.Slot, prints), s.slotsWithKeys(homes, prints)...)
	case slotCreate:
		ids = c.From.Items()
		for _, slot := range s.allSlots() { // serial numbers are not unique, so under another label only the keys count
			if _, known := slot.Former.token(c.Module, c.Token); known && slot.Label == c.Slot {
				ids = append(ids, slot.ID())
			}
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// token returns the most recently removed token with a module and serial number.
func (f Former) token(module, serial string) (FormerToken, bool) {
	for _, t := range slices.Backward(f.Tokens) {
		if serial != "" && t.Serial == serial && t.Module == module {
			return t, true
		}
	}
	return FormerToken{}, false
}

// labels returns the labels of slots, without duplicates.
func labels(slots []Slot) (list []string) {
	for _, slot := range slots {
		list = append(list, slot.Label)
	}
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// checkOriginAccess refuses an act that takes keys from a slot in which its actor may not work. It also refuses an act that the target
// slot would not allow once it has inherited the guards of the origin.
func (s *State) checkOriginAccess(c *BeginAct, m Meta) error {
	origins := s.withIDs(c.origins(s))
	for _, origin := range origins {
		if !s.isCurrent(origin) || origin.Label == c.Slot {
			continue
		}
		if Authorize(s, m.Actor, m.Node, c.Permission, origin.Label) != nil || origin.Refuses(m.Actor) != nil {
			return refuse("origin-of-others", m.Actor.Name, origin.Label)
		}
	}

	slot, there := s.Slots[c.Slot]
	if c.Act == slotCreate || !there || len(origins) == 0 {
		return nil
	}

	after := *s
	after.Slots = with(s.Slots, c.Slot, s.withInheritedGuards(slot, origins))
	if after.Slots[c.Slot].Refuses(m.Actor) != nil || after.CheckUses(c, m.Actor) != nil {
		return refuse("origin-guards", joinClipped(labels(origins)), c.Slot)
	}
	return nil
}

// withInheritedGuards returns slot with the allowed purposes and accounts of the first origin in which they were set. A slot that has
// such settings or keys of its own is returned unchanged.
func (s *State) withInheritedGuards(slot Slot, origins []Slot) Slot {
	at := slices.IndexFunc(origins, func(o Slot) bool { return o.Partition.Version > 0 })
	if at < 0 || slot.Partition.Version > 0 || len(slot.Former.Keys) > 0 {
		return slot
	}
	for _, inv := range s.Keys[slot.Label] {
		if inv.List().Len() > 0 {
			return slot
		}
	}
	slot.Partition = origins[at].Partition
	slot.Partition.Name = ""
	return slot
}

// newSlot returns the slot that a first token creates. If a removed slot has the label, that slot leaves State.Removed and continues.
// Otherwise the slot is new, and has the synchronization settings of the token's first origin.
func (s *State) newSlot(label string, origins []Slot, m Meta) Slot {
	if last := s.Labeled(label); last.Label != "" {
		origins = append([]Slot{last}, origins...)
	}

	slot := Slot{Label: label, Created: m.Time, Isolated: s.isIsolated(label)} // the audit log knows slots only by label
	slot.DeliveryEnded = s.lastDelivery(origins, m)
	for _, origin := range slices.Backward(origins) {
		if origin.Label != label {
			slot.Sync = origin.Sync
			continue
		}
		s.Removed = orNil(without(s.Removed, origin.ID()))
		for _, other := range s.Slots {
			if name := origin.Partition.Name; other.Label == name || other.Partition.Name == name {
				origin.Partition.Name = ""
			}
		}
		origin.Isolated = origin.Isolated || slot.Isolated
		return origin
	}

	return slot
}

// restoreTokenHistory applies what is remembered about a token that is new to a slot. created is the act that adds it, if that is still running.
func (s *State) restoreTokenHistory(slot *Slot, seat *Seat, origins []Slot, created Act) {
	*slot = s.withInheritedGuards(*slot, origins)
	for _, origin := range origins {
		if t, known := origin.Former.token(seat.Module, seat.Serial); known {
			seat.Level = t.Level
			seat.Adopted = t.Adopted
			return
		}
	}

	if created.Token != seat.Serial {
		s.markInitialized(slot, seat)
	}

	if created.Reclaims { // the token left before the cluster remembered tokens, or was forgotten
		slot.Former.Tokens = append(slices.Clip(slot.Former.Tokens),
			FormerToken{Node: seat.Node, Module: seat.Module, Serial: seat.Serial, Mode: Generated, Time: created.Started})
		seat.From = ListOf(append(seat.From.Items(), slot.ID())...)
	}
}

// markInitialized records that a token was newly initialized. If a removed token had the same node, module and serial number, the new
// token gets its security level. The removed token's serial number is erased in all slots, so that the two are not mistaken for each
// other.
func (s *State) markInitialized(slot *Slot, seat *Seat) {
	before := func(t FormerToken) bool {
		return t.Node == seat.Node && t.Module == seat.Module && t.Serial == seat.Serial
	}
	if at := slices.IndexFunc(slot.Former.Tokens, before); at >= 0 {
		seat.Level, slot.Former = slot.Former.Tokens[at].Level, slot.Former.withoutSerials(before)
	}

	for _, slots := range []*map[string]Slot{&s.Slots, &s.Removed} {
		for name, other := range *slots {
			if slices.ContainsFunc(other.Former.Tokens, before) {
				other.Former = other.Former.withoutSerials(before)
				*slots = with(*slots, name, other)
			}
		}
	}
}

// withoutSerials returns f without the serial numbers of the matching tokens. In a comparison of access, no other token then matches them.
func (f Former) withoutSerials(which func(FormerToken) bool) Former {
	f.Tokens = slices.Clone(f.Tokens)
	for i, t := range f.Tokens {
		if which(t) {
			f.Tokens[i].Serial = ""
		}
	}
	return f
}

// accessBeyondOrigin returns the access to keys that is wider in slot than in origin. seat is the token that brings or receives the keys.
// If key is set, only the access to that key is compared.
func (s *State) accessBeyondOrigin(origin, slot Slot, seat Seat, key *keyFacts) []access.Change {
	g := s.accessInputs()
	if origin.ID() != slot.ID() {
		g = s.accessInputsOf(origin)
	}

	changes := access.Widened(g.all(origin, key), s.accessInputs().all(slot, key))
	if _, known := origin.Former.token(seat.Module, seat.Serial); !known && origin.ID() != slot.ID() {
		if high := origin.highestLevel(); lowers(high, seat.Level) {
			changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level), Was: new(levelLimit(origin.Label, Seat{}, high))})
		}
	}

	for i := range changes {
		changes[i].From = origin.Label
	}
	return changes
}

// levelLimit returns the grant that says that the keys of a slot are on a token with a security level.
func levelLimit(label string, seat Seat, level int) access.Grant {
	return access.Grant{Way: access.Level, Name: strconv.Itoa(level), Slot: label, Node: seat.Node, Token: seat.Serial}
}

// highestLevel returns the highest security level of the tokens that a slot has or had.
func (s Slot) highestLevel() (high int) {
	for _, seat := range s.Seats {
		high = max(high, seat.Level)
	}
	for _, t := range s.Former.Tokens {
		high = max(high, t.Level)
	}
	for _, v := range s.Vacant {
		high = max(high, v.Level)
	}
	return high
}

// originUse returns the purpose that a key had in a slot before its token left, or in the origins of the slot's tokens.
func (s *State) originUse(label, fp string) string {
	slot := s.Slots[label]
	use := slot.Former.Keys[fp].Use
	seen := map[List[string]]bool{{}: true}
	for _, seat := range slot.Seats {
		if !seen[seat.From] {
			for _, origin := range s.withIDs(seat.From.Items()) {
				use = stricterUse(use, s.useIn(origin, fp))
			}
			seen[seat.From] = true
		}
	}
	return use
}

// useIn returns the purpose of a key in a current or removed slot, in the form of Held.Use.
func (s *State) useIn(slot Slot, fp string) string {
	use := slot.Former.Keys[fp].Use
	if s.isCurrent(slot) {
		use = stricterUse(use, s.lostBy(slot)[fp].Use)
		for _, inv := range s.Keys[slot.Label] {
			use = stricterUse(stricterUse(use, inv.List().Get(fp).Use), inv.Gone[fp].Key.Use)
		}
	}
	return use
}

func checkOrigins(ids List[string]) error {
	return check(checkEach(ids.Items(), func(id string) error { return checkLine("ID of a slot", id, maxText) }),
		checkRange("number of slots that keys come from", len(ids.Items()), 0, maxSlots+maxRemoved))
}
