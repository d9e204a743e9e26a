package fsm

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// An act on an HSM changes the State only later, through the reports of its node. Applying its BeginAct to a copy of the State would
// therefore show no new access. So this file derives the intended result from the act's fields, and returns the access that it adds.

const keyRename = "key.rename"

// KeyNames are the label and the ID of a key.
type KeyNames struct {
	Label string `json:"label"`
	ID    string `json:"id"` // hexadecimal
}

// unknownToken is the placeholder for the serial number of a token that is not created yet.
const unknownToken = "new"

// intendedAccess returns the access that the result of an act would add.
func (c *BeginAct) intendedAccess(s *State, m Meta) []access.Change {
	slot, there := s.Slots[c.Slot]
	countsSpares := !s.replays(spareCodesGiveNoAccess)
	switch {
	case c.Act == slotCreate:
		s = s.scratchCopy()
		slot, seat, err := c.plannedSeat(s, m)
		if err != nil { // mayPlace refuses the act
			return nil
		}
		seat.Adopted = c.Mode == Generated && (seat.Adopted || (c.Token != "" && !c.Reclaims))
		return append(s.joining(slot, seat), s.sharing(slot, seat)...)
	case c.Act == spareCreate && countsSpares: // approved before anybody sees the code, so the grant has no name
		return []access.Change{{Grant: access.Grant{Way: access.SpareCode, Slot: c.Slot}}}
	case !there:
		return nil
	case c.Act == escrowCreate:
		return s.escrowAccess(slot)
	case c.Act == slotSetMode && c.Mode != "":
		seat := slot.Seats[m.Node]
		after := slot
		seat.Mode = c.Mode
		seat.Kept = c.Kept
		after.Seats = with(slot.Seats, m.Node, seat)
		return access.Widened(s.accessInputs().placeGrants(slot), s.accessInputs().placeGrants(after))
	}

	return slices.Concat(c.restoredKeyAccess(s, slot, m.Node), c.changedKeyAccess(s, slot), c.returningKeyAccess(s, slot))
}

// plannedSeat returns the token that an act is to create, and its slot. It changes s, so s must be a scratchCopy.
func (c *BeginAct) plannedSeat(s *State, m Meta) (Slot, Seat, error) {
	put := PutSeat{Slot: c.Slot, Seat: Seat{Module: c.Module, Serial: cmp.Or(c.Token, unknownToken), Mode: c.Mode, CodeFacts: CodeFacts{Kept: c.Kept}}}
	s.Acts = map[string]Act{"": c.running(s, m)}
	return put.place(s, m)
}

// mayPlace refuses to create a token that its slot could not accept now. Such an act would seem to add no access and need no approval,
// but the obstacle could be gone a moment later.
func (s *State) mayPlace(c *BeginAct, m Meta) error {
	if s.replays(accessByList) {
		return nil
	}
	_, _, err := c.plannedSeat(s.scratchCopy(), m)
	return check(err, s.checkFormerLimit(c.Slot))
}

// sharing returns the access that a new token adds if some slot already has or had that token, as with an HSM that several nodes share.
// Making the token wait for admission does not help, because the keys are already on it. Serial numbers are not unique, so a match only
// requires approval, and is not refused.
func (s *State) sharing(slot Slot, seat Seat) (changes []access.Change) {
	after := slot
	after.Seats = with(slot.Seats, seat.Node, seat)

	var (
		had  []Slot // the slot that the token left last, and the slots that have it now
		last FormerToken
	)
	for _, other := range append(s.allSlots(), slot) {
		for _, t := range other.Former.Tokens {
			if t.Serial == seat.Serial && !t.Time.Before(last.Time) && (t.Keys > 0 || !t.Listed || other.Label == slot.Label) {
				had = []Slot{other}
				last = t
			}
		}
	}

	level := last.Level
	for _, label := range sorted(s.Slots) {
		other := s.Slots[label]
		for _, node := range sorted(other.Seats) {
			same := other.Seats[node]
			if same.Serial != seat.Serial {
				continue
			}
			had = append(had, other)
			level = max(level, same.Level)
			if label != slot.Label { // the keys of slot would also appear in other
				changes = append(changes, s.accessBeyondOrigin(after, other, same, nil)...)
			}
		}
	}

	// The requester already has the token's code, so the only new access is that the node stores the code.
	for _, origin := range had {
		changes = append(changes, slices.DeleteFunc(s.accessBeyondOrigin(origin, after, seat, nil),
			func(c access.Change) bool { return c.Way != access.Unattended })...)
	}

	if lowers(level, seat.Level) { // the token's keys could then be copied to lower levels
		changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level), Was: new(levelLimit(slot.Label, Seat{}, level)), From: slot.Label})
	}
	return changes
}

// escrowAccess returns the people and applications with codes of a slot. They can open keys in escrow for its master escrow keys.
func (s *State) escrowAccess(slot Slot) (changes []access.Change) {
	for _, g := range append(slot.tokens(), inSlot(slot.Label, s.accessInputs().appGrants(slot))...) {
		g.ViaEscrow = true
		if !g.Waits && g.Way != access.Node && g.Way != access.Unattended {
			changes = append(changes, access.Change{Grant: g})
		}
	}
	return changes
}

// restoredKeyAccess returns the access that is added to keys from a backup or from escrow.
func (c *BeginAct) restoredKeyAccess(s *State, slot Slot, node string) (changes []access.Change) {
	origins := s.withIDs(c.origins(s))
	var key *keyFacts
	if keys := c.Keys.Items(); c.Act == escrowRecover && len(keys) == 1 {
		fp := keys[0].Fingerprint
		e := s.Escrow.Keys[fp]
		key = &keyFacts{kinds: []string{e.Use}}
		if len(origins) == 0 && !s.knows(slot, fp) { // the key's slot is forgotten, so no token is known to be good enough
			origins = []Slot{{Label: e.Slot}}
		}
		for _, origin := range origins {
			if use := s.useIn(origin, fp); use != "" && use != e.Use {
				changes = append(changes, access.Change{Grant: purposeLimit(slot.Label, e.Use), Key: fp, From: origin.Label})
			}
		}
	}

	if c.Act == backupRestore || c.Act == escrowRecover {
		changes = append(changes, s.belowFormerLevel(slot, slot.Seats[node], c.Keys.Items())...)
		changes = append(changes, s.weakenedKeys(slot, node, c.Keys.Items())...)
	}

	slot = s.withInheritedGuards(slot, origins)
	for _, origin := range origins {
		origin.Former = origin.Former.withoutSerials(func(FormerToken) bool { return true }) // the origin's former tokens were not admitted for these keys
		changes = append(changes, s.accessBeyondOrigin(origin, slot, slot.Seats[node], key)...)
	}
	return changes
}

// changedKeyAccess returns the access that is added to a key that gets other names, another purpose, or a copy in escrow.
func (c *BeginAct) changedKeyAccess(s *State, slot Slot) (changes []access.Change) {
	fp := ""
	if keys := c.Keys.Items(); len(keys) > 0 {
		fp = keys[0].Fingerprint
	}
	if c.Escrow != "" {
		changes = append(changes, access.Change{Grant: s.escrowGrant(slot.Label, c.Escrow), Key: fp})
	}
	if fp == "" || !slices.Contains([]string{keyRename, certificateIssue, certificateImport, escrowRecover}, c.Act) {
		return changes
	}

	before := s.keyFacts(slot, fp)
	after := before
	switch kinds := c.Kinds.Items(); {
	case c.Act == keyRename:
		after.names = append(slices.Clip(before.names), c.Renamed.Label, c.Renamed.ID)
	case c.Act == escrowRecover && !s.knows(slot, fp):
		return changes
	case c.Act == escrowRecover: // the key comes back with the certificate that it had when it was put in escrow
		after.kinds = []string{s.Escrow.Keys[fp].Use}
	case len(kinds) > 0:
		after.kinds = kinds
	default: // the act may affect any purpose
		after.kinds = KeyKinds()
	}

	var limits []access.Grant
	for _, kind := range after.kinds {
		if s.ChangesPurpose(slot.Label, fp, kind) {
			limits = append(limits, purposeLimit(slot.Label, kind))
		}
	}
	return append(changes, s.keyAccessAdded(slot, fp, before, after, limits...)...)
}

// purposeLimit returns the grant that says that a key of a slot can get a purpose.
func purposeLimit(label, kind string) access.Grant {
	return access.Grant{Way: access.Purpose, Name: kind, Slot: label}
}
