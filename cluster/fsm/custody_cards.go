package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Custodians can keep their shares on smart cards. A card counts while it is registered for the account that has the share. Removing a card
// leaves the shares that are encrypted for it in the State. So a card that is found again still works, and the State can tell that a lost
// card opens a share.
//
// A spare is a further card of the same custodian, with copies of the same shares. A card is identified by its public key, the "point".

// putShare replaces the share with the same index.
func putShare(s *state.State, label, split string, share model.Share) {
	slot := s.Slots[label]
	slot.Custody = slices.Clone(slot.Custody)
	p := &slot.Custody[slices.IndexFunc(slot.Custody, func(p model.Split) bool { return p.ID == split })]
	p.Shares = append(slices.DeleteFunc(slices.Clone(p.Shares), func(old model.Share) bool { return old.Index == share.Index }), share)
	slices.SortFunc(p.Shares, func(a, b model.Share) int { return strings.Compare(a.Account, b.Account) })
	s.Slots = cow.With(s.Slots, label, slot)
}

func addCard(s *state.State, account string, card model.CustodianCard) {
	c := s.Custodians[account]
	if c.Created.IsZero() {
		c.Created = card.Added
	}
	c.Cards = append(slices.Clip(c.Cards), card)
	s.Custodians = cow.With(s.Custodians, account, c)
}

// removeCard unregisters a card, and drops the custodian's record if it has neither a card nor a passphrase left.
func removeCard(s *state.State, account string, point []byte) {
	c := s.Custodians[account]
	c.Cards = slices.DeleteFunc(slices.Clone(c.Cards), func(k model.CustodianCard) bool { return bytes.Equal(k.Point, point) })
	if len(c.Cards) == 0 {
		c.Cards = nil
	}
	s.Custodians = cow.With(s.Custodians, account, c)
	if c.Cards == nil && !c.HasPassphrase() {
		delete(s.Custodians, account) // cow.With has copied the map
	}
}

func applyAddCustodianCard(c *commands.AddCustodianCard, s *state.State, m model.Meta) error {
	if _, err := s.FindOwnAccount(c.Account, m); err != nil {
		return err
	}
	if err := s.MayAddCard(c.Account, c.Point); err != nil {
		return err
	}
	// Every card but the first must be authorized by a card that is registered for the account now, which Beside names.
	if k := s.Custodians[c.Account]; (len(k.Cards) > 0 || len(c.Beside) > 0) && k.Card(c.Beside) < 0 {
		return model.Refuse("custodian-cards-changed", c.Account)
	}

	copied := 0
	for _, share := range s.SharesOn(c.Beside) {
		i := slices.IndexFunc(c.Copies, func(k model.CopiedShare) bool { return k.Slot == share.Slot && k.Split == share.Split.ID })
		switch {
		case share.Account != c.Account || share.On(c.Point):
			continue
		case i < 0: // a spare gets all shares of the other card
			return model.Refuse("custodian-cards-changed", c.Account)
		case len(share.Cards) >= model.MaxCardsOfShare:
			return model.Refuse("share-cards-full", share.Slot, model.MaxCardsOfShare)
		}
		share.Cards = append(slices.Clip(share.Cards), model.CardShare{Point: c.Point, Sealed: c.Copies[i].Sealed})
		putShare(s, share.Slot, share.Split.ID, share.Share)
		copied++
	}

	if copied != len(c.Copies) {
		return model.Refuse("custodian-cards-changed", c.Account)
	}

	addCard(s, c.Account, model.CustodianCard{Point: c.Point, Added: m.Time, Software: c.Software})
	markLost(s, c.Point, false)
	return nil
}

func applyRemoveCustodianCard(c *commands.RemoveCustodianCard, s *state.State, m model.Meta) error {
	if _, err := s.OwnFactors(c.Account, m); err != nil {
		return err
	}
	if s.Custodians[c.Account].Card(c.Point) < 0 {
		return model.Refuse("no-card", model.CardCheck(c.Point))
	}
	removeCard(s, c.Account, c.Point)
	markLost(s, c.Point, true)
	return nil
}

// markLost sets whether a card is lost, if it is also registered for backups. It stays registered there, because only security officers
// can replace it.
func markLost(s *state.State, point []byte, lost bool) {
	if i := s.Backup.Cards.Find(point); i >= 0 {
		s.Backup.Cards.Known = slices.Clone(s.Backup.Cards.Known)
		s.Backup.Cards.Known[i].Lost = lost
	}
}

func applyHandOverCard(c *commands.HandOverCard, s *state.State, m model.Meta) error {
	from := s.CardCustodian(c.Point)
	shares := s.SharesOn(c.Point)
	switch _, exists := s.Accounts[c.Account]; {
	case !exists:
		return model.Refuse("no-account", c.Account)
	case from == "" && len(shares) == 0:
		return model.Refuse("no-card", model.CardCheck(c.Point))
	case from != c.From:
		return model.Refuse("custodian-cards-changed", cmp.Or(from, c.From))
	// A hand-over needs approvals only for the access that it widens (accessRules). Without a share that changes hands it would
	// need none, although the card gets the account's next shares.
	case !slices.ContainsFunc(shares, func(share model.SlotShare) bool { return share.Account != c.Account }):
		return model.Refuse("card-without-shares", model.CardCheck(c.Point))
	case len(s.Custodians[c.Account].Cards) > 0: // the first card must authorize a second: see AddCustodianCard
		return model.Refuse("card-has-holder", c.Account)
	}

	for _, share := range shares {
		if own, has := share.Split.Share(c.Account); has && own.Index != share.Index {
			return model.Refuse("card-two-shares", c.Account, share.Slot)
		}
		// The card was removed from the share's holder, who still has the share on another card.
		if share.Account != from && len(s.CardsOf(share.Share)) > 0 {
			return model.Refuse("card-is-a-copy", model.CardCheck(c.Point), share.Slot, share.Account)
		}
	}

	if from != "" {
		removeCard(s, from, c.Point)
	}

	addCard(s, c.Account, model.CustodianCard{Point: c.Point, Added: m.Time, Software: c.Software})
	for _, share := range shares {
		share.Account = c.Account
		if err := s.CheckShare(share.Slot, share.Share); err != nil {
			return err
		}
		putShare(s, share.Slot, share.Split.ID, share.Share)
	}

	if s.Backup.Cards.Find(c.Point) < 0 {
		return nil
	}
	if strings.TrimSpace(c.Holder) == "" {
		return model.Refuse("card-for-backups", model.CardCheck(c.Point))
	}
	return applyPutBackupCard(&commands.PutBackupCard{Point: c.Point, Holder: c.Holder}, s, m)
}
