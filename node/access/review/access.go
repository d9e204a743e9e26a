package review

import (
	"maps"
	"regexp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

var checkValue = regexp.MustCompile(`recovery code \(check value [^)]*\)`)

// compareAccess lists who gains access to existing keys by the action. These are the changes from which its approvals follow.
func (c *comparison) compareAccess() {
	changes := slices.DeleteFunc(c.Access, c.harmless)
	act, _ := c.Command.(*commands.BeginAct)
	for i, change := range slices.Clone(changes) {
		if change.Way == access.Node && act != nil && act.Mode == model.Generated { // the comparison omits what all tokens have in common
			changes[i].Way = access.Unattended
		}

		if change.Way == access.Escrow {
			c.warnOfWeakerEscrow("This", change.Slot, change.Terms)
			c.review.Explicit = c.review.Explicit || c.bypassesCustodians(change.Slot, change.Terms)
		}
	}

	changes = slices.DeleteFunc(changes, func(ch access.Change) bool { return ch.Way == access.Escrow && ch.Approvals == 0 }) // nobody can recover it
	slots := map[string]bool{}
	for _, change := range changes {
		slots[change.Slot] = true
	}

	c.review.Slots = sorted(slots)
	for _, section := range explain.Changes(c.Before, c.Command, changes) {
		if c.Act == "key.create" || c.Act == "key.import" {
			section.Title = "The new key"
		}
		for _, line := range section.Lines {
			if _, newCode := c.Command.(*commands.SetRecoveryCode); newCode { // it is reviewed before it exists, so its check value is not known
				line.Who = checkValue.ReplaceAllString(line.Who, "new recovery code")
			}
			c.add(Access, line.Who, "%s: %s", section.Title, line.How)
		}
	}
}

// harmless reports whether a change gives nobody an existing key.
func (c *comparison) harmless(change access.Change) bool {
	if change.ByMasterKey() {
		return false
	}

	switch change.Way {
	case access.APIRole, access.APIOfficer: // the account has the same access
		return true
	case access.Purpose: // the clients that gain the key are changes of their own
		return true
	case access.Escrow, access.Extractable, access.ImportKey:
		return false
	case access.Copy:
		if c.Act == "slot.create" { // the new token is a change of its own
			return true
		}
	case access.App:
		seats := slices.Collect(maps.Values(c.After.Slots[change.Slot].Seats))
		if !slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Mode == model.Generated }) {
			return true
		}
	}

	// Any other change is harmless only if the slot is known to have no keys, and none come with the change.
	for _, inv := range c.Before.Keys[change.Slot] {
		if inv.List().Len() > 0 {
			return false
		}
	}

	for _, seat := range c.Before.Slots[change.Slot].Seats {
		if seat.State != model.Active { // it may have keys that it has not listed
			return false
		}
	}
	return change.Key == "" && change.From == "" && !awaitsKeys(c.Before, change.Slot)
}

// awaitsKeys reports whether a slot has keys that are on none of its tokens now, and that a restore can bring back: those of a lost
// cluster, and those that have vanished.
func awaitsKeys(s *state.State, label string) bool {
	if s.Backup.After != nil {
		for fp, k := range s.Backup.After.Slots[label].Keys {
			if !s.KeyRestored(label, fp) && (s.Unfinished() || k.Dismissed) { // a dismissed key may still turn up in a backup
				return true
			}
		}
	}
	return slices.ContainsFunc(s.VanishedKeys(), func(v model.Vanished) bool { return v.Slot == label })
}

// compareWithEscrow warns if a slot gets a stricter mode, which the copies of its keys in escrow do not have.
func (c *comparison) compareWithEscrow(label string) {
	masters := c.Before.MastersOf(label)
	if len(masters) == 0 || c.peopleAfter(label) <= peopleToOpen(c.Before.Slots[label]) {
		return
	}

	for _, master := range masters {
		if c.After.Escrow.Masters[master].Slot != label {
			c.warnOfWeakerEscrow("Escrow", label, master)
		}
	}
}

// peopleAfter is peopleToOpen for a slot after the action.
func (c *comparison) peopleAfter(label string) int {
	slot := c.After.Slots[label]
	slot.Seats = maps.Clone(slot.Seats)
	for node := range slot.Seats {
		slot.Seats[node], _ = c.seatAfter(label, node)
	}
	return peopleToOpen(slot)
}

// peopleToOpen is fewestPeople for the tokens of a slot.
func peopleToOpen(slot model.Slot) int {
	var grants []access.Grant
	split, _ := slot.Newest()
	for _, seat := range slot.Seats {
		switch {
		case unattended(seat):
			return 0
		case seat.Mode == model.Shared:
			grants = append(grants, access.Grant{Way: access.Custodians, Together: split.Threshold})
		default:
			grants = append(grants, access.Grant{Way: access.Code})
		}
	}
	return fewestPeople(grants)
}

func unattended(s model.Seat) bool { return s.Mode == model.Generated || s.Kept }

// warnOfWeakerEscrow warns if fewer people open the copy in escrow than the key in its slot.
func (c *comparison) warnOfWeakerEscrow(cause, slot, master string) {
	own := c.peopleAfter(slot)
	escrow := fewestPeople(c.After.EscrowHolders(master))
	if escrow >= own {
		return
	}
	who := "root on a node can open the copy at any time"
	if escrow > 0 {
		who = "fewer people can open the copy than the slot"
	}
	c.warn(cause + " undoes the protection of slot " + slot + ": " + who + ". " +
		"To avoid that, first give the escrow slot an authentication mode that is at least as strict.")
}

// bypassesCustodians reports whether root on a node can open the copy in escrow of a key that custodians protect.
func (c *comparison) bypassesCustodians(slot, master string) bool {
	seats := slices.Collect(maps.Values(c.After.Slots[slot].Seats))
	shared := slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Mode == model.Shared })
	return shared && c.peopleAfter(slot) > 0 && fewestPeople(c.After.EscrowHolders(master)) == 0
}

// fewestPeople returns how many people have to enter something to open a current token.
func fewestPeople(grants []access.Grant) int {
	var needed []int
	for _, g := range grants {
		switch {
		case g.Removed || g.Waits:
		case g.Way == access.Unattended:
			return 0
		case g.HeldByPeople():
			needed = append(needed, max(1, g.Together))
		}
	}

	if len(needed) == 0 {
		return 0
	}
	return slices.Min(needed)
}

// compareOfficers warns if an account is disabled that the policy of a slot needs.
func (c *comparison) compareOfficers() {
	for _, name := range sorted(c.Before.Accounts) {
		if c.After.Accounts[name].Needed && !c.Before.Accounts[name].Needed {
			c.warn("The policy of a slot needs " + name + ". " +
				"Until you enable the account again, that policy cannot be changed, and the slot gets no other officer.")
		}
	}
}
