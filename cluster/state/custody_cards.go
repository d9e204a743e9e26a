package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// CardsOf returns the copies of a share whose cards are registered for its holder.
func (s *State) CardsOf(share model.Share) []model.CardShare {
	return slices.DeleteFunc(slices.Clone(share.Cards), func(c model.CardShare) bool { return s.Custodians[share.Account].Card(c.Point) < 0 })
}

// CardCustodian returns the account for which a card is registered, or "".
func (s *State) CardCustodian(point []byte) string {
	for _, name := range cow.SortedKeys(s.Custodians) {
		if s.Custodians[name].Card(point) >= 0 {
			return name
		}
	}
	return ""
}

// StrayCards returns the check values of the cards that have a share of a split's secret, and are not registered for its holder.
// Only a new code makes them useless.
func (s *State) StrayCards(p model.Split) []string {
	stray := slices.Clone(p.Stray)
	for _, share := range p.Shares {
		for _, c := range share.Cards {
			if s.Custodians[share.Account].Card(c.Point) < 0 {
				stray = append(stray, model.CardCheck(c.Point))
			}
		}
	}
	slices.Sort(stray)
	return slices.Compact(stray)
}

// Shares returns the shares that satisfy is, ordered by slot and generation.
func (s *State) Shares(is func(model.Share) bool) (list []model.SlotShare) {
	for _, label := range cow.SortedKeys(s.Slots) {
		for _, p := range s.Slots[label].Custody {
			for _, share := range p.Shares {
				if is(share) {
					list = append(list, model.SlotShare{Slot: label, Split: p, Share: share})
				}
			}
		}
	}
	return list
}

// SharesOn returns the shares that are encrypted for a card.
func (s *State) SharesOn(point []byte) []model.SlotShare {
	return s.Shares(func(share model.Share) bool { return share.On(point) })
}

// MayAddCard returns why a card cannot be registered for an account, or nil.
func (s *State) MayAddCard(account string, point []byte) error {
	if other := s.CardCustodian(point); other != "" {
		return model.Refuse("card-registered", model.CardCheck(point), other)
	}
	for _, share := range s.SharesOn(point) {
		if share.Account != account {
			return model.Refuse("card-of-another", model.CardCheck(point), share.Account, share.Slot)
		}
	}
	if len(s.Custodians[account].Cards) >= model.MaxCustodianCards {
		return model.Refuse("custodian-cards-full", account, model.MaxCustodianCards)
	}
	return nil
}
