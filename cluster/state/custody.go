package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Live is how many holders of p can still give their share: they have their account, the right to open
// the slot, and a key or card that the share is encrypted for.
func (s *State) Live(slot string, p model.Split) (n int) {
	for _, share := range p.Shares {
		if s.CheckShare(slot, share) == nil {
			n++
		}
	}
	return n
}

// CheckShare tells why the owner of a share cannot give it, nil when they can.
func (s *State) CheckShare(slot string, share model.Share) error {
	if len(share.Cards) > 0 && len(s.CardsOf(share)) == 0 {
		if _, exists := s.Accounts[share.Account]; !exists {
			return model.Refuse("no-account", share.Account)
		}
		return model.Refuse("share-of-old-card", share.Account, slot)
	}
	if err := s.mayHold(slot, share.Account); err != nil {
		return err
	}
	if len(share.Cards) == 0 && !s.Custodians[share.Account].Opens(share) {
		return model.Refuse("share-of-old-key", share.Account)
	}
	return nil
}

func (s *State) mayHold(slot, account string) error {
	if _, ok := s.Custodians[account]; !ok {
		return model.Refuse("no-custodian-key", account)
	}
	for _, node := range cow.SortedKeys(s.Nodes) { // any member will do: roles are the same on all
		return Authorize(s, model.Actor{Kind: model.ByAccount, Name: account}, node, model.MayActivate, slot)
	}
	return nil
}

// Holds tells why an account cannot give its share of p, nil when it can.
func (s *State) Holds(slot, account string, p model.Split) error {
	share, ok := p.Share(account)
	if !ok {
		return model.Errorf(model.Denied, "%q holds no share of slot %q", account, slot)
	}
	if s.Slots[slot].HasReplaced(account, p) {
		return model.Refuse("custodian-replaced", account, slot)
	}
	return s.CheckShare(slot, share)
}

// KeepsShared refuses to forget a node's token while its code is that of custodians: without the split
// nobody could ever rebuild it. giveUp says that its keys are given up.
func (s *State) KeepsShared(label, node string, giveUp bool) error {
	seat, ok := s.Slots[label].Seats[node]
	if !ok || giveUp || (seat.Mode != model.Shared && seat.Next == 0) {
		return nil
	}
	return model.Refuse("code-with-custodians", node, label)
}

// Carried returns the data in the State that opens a node's token, whose code is of one of the given generations. It is nil if there is
// none.
func (s *State) Carried(label, node string, generations ...int) *commands.CarrySeat {
	return s.CarriedFor(label, node, s.Slots[label].Seats[node].Serial, generations...)
}

// CarriedFor is Carried for a token that may have left its slot.
func (s *State) CarriedFor(label, node, serial string, generations ...int) *commands.CarrySeat {
	slot := s.Labeled(label)
	c := &commands.CarrySeat{Cluster: s.Cluster.ID, Slot: label, Serial: serial, Domain: slot.Domain}
	c.Domain.Sealed.Carried = nil
	if o := slot.Officers[node]; o.Serial == c.Serial {
		c.Officer = o
	}

	for _, p := range slot.Custody {
		if !slices.Contains(generations, p.Generation) {
			continue
		}

		p.Nodes = []string{node}
		c.Splits = append(c.Splits, p)
		for _, share := range p.Shares {
			if k := s.Custodians[share.Account]; k.Opens(share) {
				if k.Key != share.Key {
					k = k.Carried[share.Key].Custodian(share.Key)
				}
				k.Cards = nil
				k.Carried = nil
				c.Custodians = cow.With(c.Custodians, share.Account, k)
			}
		}
	}

	if c.Domain.ID != "" {
		for _, name := range cow.SortedKeys(slot.Seats) {
			c.Tokens = append(c.Tokens, slot.Seats[name].Serial)
		}
		for _, t := range slot.Removed.Tokens {
			c.Tokens = append(c.Tokens, t.Serial)
		}
	} else if len(c.Splits) == 0 && c.Officer.Key == "" {
		return nil
	}

	return c
}
