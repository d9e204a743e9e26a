package review

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/sys/text"
)

func (c *comparison) compareAccess() {
	changes := slices.DeleteFunc(c.Access, c.harmless)
	for _, change := range slices.Clone(changes) {
		switch change.Way {
		case access.Escrow:
			for _, g := range c.Before.EscrowHolders(change.Terms) {
				g.Slot = change.Slot
				changes = append(changes, access.Change{Grant: g, Key: change.Key})
			}
			c.warnOfWeakerEscrow(change.Slot, change.Terms)
		case access.Node, access.Unattended, access.Code, access.Custodians, access.App, access.AppManual:
			if n := escrowedWith(c.Before, change.Slot); n > 0 {
				c.review.Warning = "Slot " + change.Slot + " has the master escrow key, so this also gives access to " + text.Plural(n, "key") + " in escrow."
			}
		}
	}
	for _, section := range explain.Changes(c.Before, c.Command, changes) {
		if c.Act == "key.create" || c.Act == "key.import" {
			section.Title = "The new key"
		}
		for _, line := range section.Lines {
			c.add(Access, line.Who, "%s: %s", section.Title, line.How)
		}
	}
}

// harmless reports whether a change gives nobody an existing key.
func (c *comparison) harmless(change access.Change) bool {
	switch change.Way {
	case access.APIRole, access.APIOfficer: // the account has the same access
		return true
	case access.Purpose: // the clients that gain the key are changes of their own
		return true
	case access.Escrow:
		return false
	}
	for _, inv := range c.Before.Keys[change.Slot] {
		if len(inv.Keys) > 0 {
			return false
		}
	}
	for _, seat := range c.Before.Slots[change.Slot].Seats {
		if seat.State != cluster.Active { // it may have keys that it has not listed
			return false
		}
	}
	return change.Key == "" && change.From == ""
}

// warnOfWeakerEscrow warns if fewer people open the copy in escrow than the key in its slot.
func (c *comparison) warnOfWeakerEscrow(slot, master string) {
	own, escrow := fewestPeople(c.Before.SlotAccess(slot, c.now)), fewestPeople(c.After.EscrowHolders(master))
	if escrow >= own {
		return
	}
	who := "root on a node can open the copy at any time"
	if escrow > 0 {
		who = "fewer people can open the copy than the slot"
	}
	c.review.Warning = "This undoes the protection of slot " + slot + ": " + who + ". " +
		"To avoid that, first give the escrow slot an authentication mode that is at least as strict."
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

// escrowedWith counts the keys in escrow whose master escrow key is in a slot.
func escrowedWith(s *cluster.State, slot string) (n int) {
	for _, e := range s.Escrow.Keys {
		if s.Escrow.Masters[e.Master].Slot == slot {
			n++
		}
	}
	return n
}
