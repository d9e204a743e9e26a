package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyPutCustodian(c *commands.PutCustodian, s *state.State, m model.Meta) error {
	if _, err := s.FindOwnAccount(c.Account, m); err != nil {
		return err
	}
	old, exists := s.Custodians[c.Account]
	switch {
	case len(c.Public) > 0 && exists && old.Key == c.Key:
		return model.Refuse("custodian-key-same")
	case len(c.Public) > 0:
		old = model.Custodian{Key: c.Key, Public: c.Public, Created: m.Time, Cards: old.Cards}
	case !exists || old.Key != c.Key:
		return model.Refuse("custodian-key-replaced")
	}
	old.Sealed, old.Changed = c.Sealed, m.Time
	before := *s
	s.Custodians = cow.With(s.Custodians, c.Account, old)
	return s.KeepsCustodians(&before, c.Account)
}

func applyPutSplit(c *commands.PutSplit, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}
	newest, some := slot.Newest()
	p := c.Split
	switch {
	case newest.ID != c.Base:
		return model.Refuse("custodians-changed", c.Slot)
	case some && p.ID == newest.ID:
		return model.Refuse("split-same")
	case p.Generation == newest.Generation && p.Check != newest.Check:
		return model.Refuse("split-of-another-code")
	case p.Generation == newest.Generation && !slices.Equal(p.Nodes, newest.Nodes):
		return model.Refuse("split-of-other-nodes")
	case p.Generation == newest.Generation && p.Cards != newest.Cards:
		return model.Refuse("cards-need-new-code", c.Slot)
	case p.Generation != newest.Generation && p.Generation != slot.NextGeneration():
		return model.Refuse("split-out-of-turn", p.Generation, newest.Generation)
	}
	for _, node := range p.Nodes {
		if _, ok := slot.Seats[node]; !ok {
			return model.Refuse("no-token", node, c.Slot)
		}
	}
	for _, share := range p.Shares {
		if err := s.CheckShare(c.Slot, share); err != nil {
			return err
		}
		if n := len(share.Cards); n > 0 && (len(s.CardsOf(share)) != n || len(s.Custodians[share.Account].Cards) != n) {
			return model.Refuse("custodian-cards-changed", share.Account)
		}
	}
	p.Created, p.By, p.Stray = m.Time, m.Actor.String(), nil
	slot.Custody = slices.Clone(slot.Custody)
	if some && p.Generation == newest.Generation {
		p.Stray = s.StrayCards(newest)
		p.Stray = p.Stray[:min(len(p.Stray), model.MaxHolders)] // one is enough to ask for a new code
		slot.Custody = slot.Custody[:len(slot.Custody)-1]
	}
	slot.Custody = append(slot.Custody, p)
	if slot.Forget(); len(slot.Custody) > model.MaxSplits {
		return model.Refuse("generations-full", c.Slot, len(slot.Custody)-1)
	}
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}

func applyRemoveSplit(c *commands.RemoveSplit, s *state.State) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}
	p, ok := slot.Newest()
	if !ok || p.ID != c.Split {
		return model.Refuse("custodians-gone", c.Slot)
	}
	for _, node := range cow.SortedKeys(slot.Seats) {
		if seat := slot.Seats[node]; seat.Generation == p.Generation || seat.Next == p.Generation {
			return model.Refuse("code-of-custodians", node)
		}
	}
	slot.Custody = slices.Clone(slot.Custody[:len(slot.Custody)-1])
	slot.Forget()
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}
