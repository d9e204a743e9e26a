package fsm

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The keys in backups can be protected by smart cards, so that it takes several people to open them. This file registers the cards, and
// sets which of them open the backup key.

func applyPutBackupCard(c *commands.PutBackupCard, s *state.State, m model.Meta) error {
	known := slices.Clone(s.Backup.Cards.Known)
	if i := s.Backup.Cards.Find(c.Point); i >= 0 {
		// A card with a share must not pass to a person who has another share: fewer people could then open the keys.
		another := func(k model.BackupCard) bool { return k.Holder == c.Holder && k.Share > 0 && k.Share != known[i].Share }
		if !s.Replays(earlier.SecondShareAllowed) {
			if known[i].Share > 0 && slices.ContainsFunc(known, another) {
				return model.Refuse("card-second-share", c.Holder)
			}
		}
		known[i].Holder = c.Holder
		known[i].Lost = false
	} else if len(known) >= model.MaxBackupCards {
		return model.Refuse("cards-full", fmt.Sprint(model.MaxBackupCards))
	} else {
		known = append(known, model.BackupCard{Point: c.Point, Holder: c.Holder, Added: m.Time, By: m.Actor.String()})
	}

	s.Backup.Cards.Known = known
	return nil
}

func applyRemoveBackupCard(c *commands.RemoveBackupCard, s *state.State) error {
	i := s.Backup.Cards.Find(c.Point)
	if i < 0 {
		return model.Refuse("no-card", model.CardCheck(c.Point))
	}
	if s.Backup.Cards.Known[i].Share > 0 {
		return model.Refuse("card-in-use", s.Backup.Cards.Known[i].Holder)
	}
	s.Backup.Cards.Known = slices.Delete(slices.Clone(s.Backup.Cards.Known), i, i+1)
	return nil
}

func applyProtectBackups(c *commands.ProtectBackups, s *state.State, m model.Meta) error {
	old := s.Backup.Cards
	switch {
	case s.Backup.Code.Digest() == "":
		return model.Refuse("cards-before-code")
	case c.Replaces != old.Digest():
		return model.Refuse("cards-changed")
	case c.Need < old.Need:
		return model.Refuse("cards-fewer", fmt.Sprint(old.Need))
	}

	// All cards of one holder open the same share.
	known := slices.Clone(old.Known)
	shares := map[string]int{}
	for i := range known {
		known[i].Share = 0
	}

	for n, p := range c.Cards {
		i := old.Find(p)
		if i < 0 {
			return model.Refuse("no-card", model.CardCheck(p))
		}
		if n < len(c.Holders) && c.Holders[n] != known[i].Holder {
			return model.Refuse("card-handed-over", model.CardCheck(p), known[i].Holder)
		}
		if known[i].Share > 0 {
			return model.Refuse("card-twice", known[i].Holder)
		}
		if shares[known[i].Holder] == 0 {
			shares[known[i].Holder] = len(shares) + 1
		}
		known[i].Share = shares[known[i].Holder]
	}

	if len(shares) > model.MaxCardShares {
		return model.Refuse("card-holders", fmt.Sprint(model.MaxCardShares))
	}
	if c.Need > len(shares) {
		return model.Refuse("cards-of-few", fmt.Sprint(c.Need), fmt.Sprint(len(shares)))
	}

	retireBackupKey(s)
	keepOfficerLock(s)
	s.Backup.Cards = model.BackupCards{Known: known, Need: c.Need, Lock: c.Lock, Set: m.Time, By: m.Actor.String()}
	s.Backup.Code.Lock = nil // no backup is made for the code alone any more
	markRechecked(s, model.ItemCards)
	return nil
}
