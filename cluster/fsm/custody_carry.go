package fsm

import (
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// LacksSeat reports whether c, sent by a node, would change the State or be refused.
func LacksSeat(s *state.State, c *commands.CarrySeat, node string) bool {
	after := s.ScratchCopy()
	return applyCarrySeat(c, after, model.Meta{Node: node}) != nil ||
		!reflect.DeepEqual(after.Slots[c.Slot], s.Slots[c.Slot]) || !reflect.DeepEqual(after.Custodians, s.Custodians)
}

func applyCarrySeat(c *commands.CarrySeat, s *state.State, m model.Meta) error {
	slot, seat, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if seat.Serial != c.Serial {
		return model.Refuse("token-replaced", m.Node, c.Slot)
	}

	slot.Custody = slices.Clone(slot.Custody)
	// Merge the splits of the token's code, and of the code that it may be getting. A split can get another generation in the merge.
	for _, generation := range []*int{&seat.Generation, &seat.Next} {
		if i := slices.IndexFunc(c.Splits, func(p model.Split) bool { return p.Generation == *generation }); i >= 0 && c.Cluster == s.Cluster.ID {
			p := c.MergeSplit(&slot, &seat, c.Splits[i])
			mergeCustodianKeys(c, s, p)
			*generation = p.Generation
		}
	}

	if len(slot.Custody) > model.MaxSplits {
		return model.Refuse("generations-full", c.Slot, len(slot.Custody)-1)
	}

	before := slot
	if takesCarriedDomain(c, s, slot) {
		slot.Domain = c.Domain
	}

	c.KeepSeal(&slot.Domain, m.Node)
	// Take the carried SO PIN if the State has none for this token, or if only the carried one is wrapped for the domain's lock.
	_, opens := slot.OfficerOf(m.Node, slot.Domain.Sealed.Lock)
	if slot.Officers[m.Node].Serial != c.Serial || (!opens && c.Officer.Lock == model.LockID(slot.Domain.Sealed.Lock)) {
		s.KeepOfficer(&slot, m.Node, c.Officer)
	}

	c.MergeSpare(&slot, before, m.Node)
	putSeat(s, slot, seat)
	return nil
}

// mergeCustodianKeys adds the custodian keys for the shares of p. The cluster may have removed a key from before the fork on purpose, so
// such a key comes back only if the token could not be opened otherwise.
func mergeCustodianKeys(c *commands.CarrySeat, s *state.State, p model.Split) {
	// The first pass adds only the keys that were created after the fork. The second adds the others, if the split still cannot be opened.
	for _, necessary := range []bool{false, true} {
		if necessary && s.SplitAvailability(c.Slot, p) != model.Unreachable {
			return
		}

		for _, share := range p.Shares {
			k := c.Custodians[share.Account]
			own := s.Custodians[share.Account]
			switch {
			case share.Key == "" || k.Key != share.Key: // the node has brought no key for this share
				continue
			case k.Key == own.Key && c.Later(k.Changed, own.Changed): // the same key, which was encrypted again later
				own.Sealed = k.Sealed
				own.Changed = k.Changed
			case own.Opens(share), !necessary && (c.Forked.IsZero() || !k.Created.After(c.Forked)):
				continue
			case own.HasPassphrase(): // the custodian has another key, which stays the main one
				own.Carried = cow.With(own.Carried, k.Key, model.CarriedKey{Public: k.Public, Sealed: k.Sealed})
			default: // the key is of no use until an officer gives an account with this name a role
				own.Key = k.Key
				own.Public = k.Public
				own.Sealed = k.Sealed
				own.Created = k.Created
				own.Changed = k.Changed
			}

			s.Custodians = cow.With(s.Custodians, share.Account, own)
		}
	}
}

// takesCarriedDomain reports whether the carried domain replaces that of a slot. Tokens check for themselves whether they may join it.
func takesCarriedDomain(c *commands.CarrySeat, s *state.State, slot model.Slot) bool {
	switch d := slot.Domain; {
	case c.Domain.ID == "":
		return false
	case d.ID == c.Domain.ID: // the same domain: take the carried seal if only that is for the current backup key and code
		return c.Domain.Opens(s.Backup) && !d.Opens(s.Backup)
	case d.ID != "": // another domain: take the carried one if it is later, and has a confirmation by a recovery code
		return len(c.Domain.Sealed.Vouch) > 0 && c.Later(c.Domain.Created, d.Created)
	}
	// The slot has no domain. It takes the carried one only if it has no keys in escrow, and if all its tokens were in the slot of that
	// domain. A token that was added without a domain has no stored SO PIN, and could never join.
	unknown := func(node string) bool { return !slices.Contains(c.Tokens, slot.Seats[node].Serial) }
	return !s.HasEscrowed(c.Slot) && !slices.ContainsFunc(cow.SortedKeys(slot.Seats), unknown)
}
