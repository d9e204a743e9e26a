package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Access to a master escrow key is access to each key that is in escrow under it. So it needs the approvals of the slots of those keys.

// EscrowGrant returns who can approve the recovery of a key that is in escrow for a master escrow key.
func (s *State) EscrowGrant(label, master string) access.Grant {
	g := access.Grant{Way: access.Escrow, Slot: label, Name: s.Escrow.Masters[master].Label, Terms: master}
	if p, set := s.Policies[model.ActEscrowRecover]; set {
		g.Approvals = p.Needs
		g.Members = slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool {
			return !s.Eligible(s.Accounts[name], model.Approval{Slot: label}, p.Role)
		})
	}
	return g
}

// EscrowHolders returns who can open the copies in escrow for a master escrow key without approval. Anyone with the code of a token that
// has the master key can unwrap the copies on that token. The master key may itself be in escrow under another.
func (s *State) EscrowHolders(master string) (grants []access.Grant) {
	var seen []string
	for master != "" && !slices.Contains(seen, master) {
		seen = append(seen, master)
		grants = append(grants, s.holdersOfMaster(master)...)
		master = s.Escrow.Keys[master].Master
	}
	return grants
}

// holdersOfMaster returns the tokens that have a master escrow key, and who has their codes.
func (s *State) holdersOfMaster(master string) (grants []access.Grant) {
	for _, slot := range s.AllSlots() {
		if s.Knows(slot, master) {
			for _, g := range s.accessIn(slot, master) {
				g.ViaEscrow = true
				if g.Token != "" || g.Lost || g.Way == access.Custodians || g.Way == access.App || g.Way == access.AppManual {
					grants = append(grants, g)
				}
			}
		}
	}
	return grants
}

// EscrowAccess returns the people and applications with codes of a slot. They can open keys in escrow for its master escrow keys.
func (s *State) EscrowAccess(slot model.Slot) (changes []access.Change) {
	for _, g := range append(slot.TokenGrants(), model.GrantsInSlot(slot.Label, s.AccessInputs().appGrants(slot))...) {
		g.ViaEscrow = true
		if !g.Waits && g.Way != access.Node && g.Way != access.Unattended {
			changes = append(changes, access.Change{Grant: g})
		}
	}
	return changes
}

// AccessByEscrow returns the access that a copy in escrow adds to a key: that of those who approve its recovery, and that of everybody
// who has the master escrow key. fp is empty for a key that does not exist yet.
func (s *State) AccessByEscrow(slot model.Slot, fp, master string) []access.Change {
	changes := []access.Change{{Grant: s.EscrowGrant(slot.Label, master), Key: fp}}
	own := append(slot.TokenGrants(), s.AccessInputs().appGrants(slot)...)
	for _, g := range s.EscrowHolders(master) {
		compared := g
		compared.Removed = g.Lost // a token that has left its slot, or waits for admission, has the master escrow key all the same
		compared.Waits = false
		if g.Way == access.Unattended { // root on a node is one holder, whichever token it opens
			compared.Token = slot.Seats[g.Node].Serial
		}

		c := access.Change{Grant: g, Key: fp, From: g.Slot, OnlyCopy: len(access.Widened(own, []access.Grant{compared})) == 0}
		c.Slot = slot.Label
		changes = append(changes, c)
	}
	return changes
}

// masterWays are the ways that reach a master escrow key. No client or export can have one, and a token counts as having all keys of its
// slot, however they are copied. The ways through backups are the same for all slots.
var masterWays = []access.Way{access.Node, access.Unattended, access.Code, access.Custodians, access.App, access.AppManual,
	access.Level, access.SpareCode, access.WrappingKey}

// ThroughEscrow returns the access that some changes add to keys in escrow, once for each other slot that has such keys.
func (s *State) ThroughEscrow(changes []access.Change) (further []access.Change) {
	if len(s.Escrow.Keys) == 0 {
		return nil
	}

	under := map[string][]string{} // by master escrow key
	for _, c := range changes {
		if !slices.Contains(masterWays, c.Way) {
			continue
		}

		listed := []string{c.Slot}
		for _, master := range s.mastersReached(c) {
			if _, found := under[master]; !found {
				under[master] = s.slotsUnder(master)
			}
			for _, label := range under[master] {
				if !slices.Contains(listed, label) {
					listed = append(listed, label)
					further = append(further, inEscrow(c, label))
				}
			}
		}
	}
	return further
}

// inEscrow returns a change of access to a master escrow key as it applies to the keys of another slot.
func inEscrow(c access.Change, label string) access.Change {
	c.From = c.Slot
	c.Slot = label
	c.Key = ""
	c.ViaEscrow = true
	if c.Was != nil {
		was := *c.Was
		was.ViaEscrow = true
		c.Was = &was
	}
	return c
}

// mastersReached returns the master escrow keys that a change is about, and those that are in escrow under them.
func (s *State) mastersReached(c access.Change) (reached []string) {
	masters := cow.SortedKeys(s.Escrow.Masters)
	for _, master := range masters {
		inSlot := s.hasMaster(c.Slot, master) || s.hasMaster(c.From, master)
		if c.Key == master || (c.Key == "" && !c.ViaEscrow && inSlot) {
			reached = append(reached, master)
		}
	}

	for i := 0; i < len(reached); i++ {
		for _, master := range masters {
			if s.Escrow.Keys[master].Master == reached[i] && !slices.Contains(reached, master) {
				reached = append(reached, master)
			}
		}
	}
	return reached
}

// hasMaster reports whether a current or removed slot with a label has or had a master escrow key.
func (s *State) hasMaster(label, master string) bool {
	if label == "" {
		return false
	}
	knows := func(slot model.Slot) bool { return slot.Label == label && s.Knows(slot, master) }
	return s.Escrow.Masters[master].Slot == label || slices.ContainsFunc(s.AllSlots(), knows)
}

// slotsUnder returns the labels of the slots that have or had a key which is in escrow under a master escrow key, in order.
func (s *State) slotsUnder(master string) []string {
	var prints []string
	labels := map[string]bool{}
	for fp, e := range s.Escrow.Keys {
		if e.Master == master {
			prints = append(prints, fp)
			labels[e.Slot] = true
		}
	}

	for _, slot := range s.AllSlots() {
		if !labels[slot.Label] && slices.ContainsFunc(prints, func(fp string) bool { return s.Knows(slot, fp) }) {
			labels[slot.Label] = true
		}
	}
	return cow.SortedKeys(labels)
}

// MastersOf returns the master escrow keys under which keys of a slot are in escrow, in order.
func (s *State) MastersOf(label string) []string {
	masters := map[string]bool{}
	for _, e := range s.Escrow.Keys {
		if e.Slot == label {
			masters[e.Master] = true
		}
	}
	return cow.SortedKeys(masters)
}
