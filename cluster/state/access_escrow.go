package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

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
// has the master key can unwrap the copies on that token.
func (s *State) EscrowHolders(master string) (grants []access.Grant) {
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
