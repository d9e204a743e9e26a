package model

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// A CarriedKey is a custodian key from another history of the cluster. It only opens the shares that came with it.
type CarriedKey struct {
	Public []byte `json:"public"`
	Sealed string `json:"sealed"`
}

// Custodian returns a Custodian whose only key is k, with the given key ID.
func (k CarriedKey) Custodian(id string) Custodian {
	return Custodian{Key: id, Public: k.Public, Sealed: k.Sealed}
}

// Opens reports whether a share is encrypted for one of the custodian's keys.
func (c Custodian) Opens(share Share) bool {
	return share.Key != "" && (c.Key == share.Key || c.Carried[share.Key].Sealed != "")
}

// HasOthersThan reports whether p has a holder that another split lacks.
func (p Split) HasOthersThan(other Split) bool {
	return slices.ContainsFunc(p.Holders(), func(name string) bool { return !slices.Contains(other.Holders(), name) })
}

// HasReplaced reports whether an account with a share of p is no longer a custodian, and the code of p is only on returning tokens that
// are not admitted.
func (s Slot) HasReplaced(account string, p Split) bool {
	newest, _ := s.Newest()
	if _, stays := newest.Share(account); stays {
		return false
	}
	nodes := slices.DeleteFunc(cow.SortedKeys(s.Seats), func(n string) bool { return s.Seats[n].Generation != p.Generation && s.Seats[n].Next != p.Generation })
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n string) bool { return s.IsAdmitted(s.Seats[n]) })
}

// WithCardsOf returns p with the copies for spare cards that other has. other is the same split in another history of the cluster.
func (p Split) WithCardsOf(other Split) Split {
	p.Shares = slices.Clone(p.Shares)
	for i := range p.Shares {
		share := &p.Shares[i]
		theirs, _ := other.Share(share.Account)
		for _, card := range theirs.Cards {
			// Add a missing copy of the same share, if this share is on cards at all and has room for another.
			if n := len(share.Cards); theirs.Index == share.Index && n > 0 && n < MaxCardsOfShare && !share.On(card.Point) {
				share.Cards = append(slices.Clip(share.Cards), card)
			}
		}
	}
	return p
}
