package custody

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Card is the cluster's record of a smart card.
type Card struct {
	Point     []byte    `json:"-"`
	Check     string    `json:"check"`               // a check value that distinguishes it from other cards
	Custodian string    `json:"custodian,omitempty"` // the account for which it is registered
	Added     time.Time `json:"added,omitzero"`      // when it was registered for that account
	Software  bool      `json:"software,omitempty"`  // it was registered as a software card, which is a file
	Slots     []string  `json:"slots"`               // the slots of which it gives that account's share
	Stray     []string  `json:"stray,omitempty"`     // the slots of which it has a share that no longer counts: they need a new code

	Holder  string `json:"holder,omitempty"` // the person for whom it is registered for backups
	Backups bool   `json:"backups"`          // it opens the keys in new backups
	Lost    bool   `json:"lost,omitempty"`   // a custodian has removed it as lost, and it is still registered for backups
}

// ID returns the check value without spaces, for URLs.
func (c Card) ID() string { return strings.ReplaceAll(c.Check, " ", "") }

// ForSlots reports whether the card is a custodian's, or still has shares.
func (c Card) ForSlots() bool { return c.Custodian != "" || len(c.Stray) > 0 }

// Known reports whether the card is of any use in this cluster.
func (c Card) Known() bool { return c.ForSlots() || c.Holder != "" }

// Owner says whose card it is, as a heading.
func (c Card) Owner() string {
	switch {
	case c.Custodian != "" && c.Holder != "":
		return "Card of custodian " + c.Custodian + ", and of " + c.Holder + " for backups"
	case c.Custodian != "":
		return "Card of custodian " + c.Custodian
	case c.Holder != "":
		return "Card of " + c.Holder + " for backups"
	case c.Known():
		return "Removed card of a custodian"
	}
	return "Card that is not registered in this cluster"
}

// KnownCard returns what the cluster knows of the card with a public key.
func KnownCard(s *state.State, point []byte) Card {
	c := Card{Point: point, Check: card.Check(point), Custodian: s.CardCustodian(point), Slots: []string{}}
	for _, k := range s.Custodians[c.Custodian].Cards {
		if bytes.Equal(k.Point, point) {
			c.Added = k.Added
			c.Software = k.Software
		}
	}

	for _, share := range s.SharesOn(point) {
		if share.Account == c.Custodian {
			c.Slots = slices.Compact(append(c.Slots, share.Slot))
		} else {
			c.Stray = slices.Compact(append(c.Stray, share.Slot))
		}
	}

	for _, k := range s.Backup.Cards.Known {
		if bytes.Equal(k.Point, point) {
			c.Holder = k.Holder
			c.Backups = k.Share > 0
			c.Lost = k.Lost
		}
	}
	return c
}

// KnownCards lists the cards that are registered or have shares, by custodian and holder.
func KnownCards(s *state.State) []Card {
	points := map[string]bool{}
	for _, c := range s.Custodians {
		for _, k := range c.Cards {
			points[string(k.Point)] = true
		}
	}

	for _, share := range s.Shares(func(share model.Share) bool { return len(share.Cards) > 0 }) {
		for _, k := range share.Cards {
			points[string(k.Point)] = true
		}
	}

	for _, k := range s.Backup.Cards.Known {
		points[string(k.Point)] = true
	}

	list := []Card{}
	for point := range points {
		list = append(list, KnownCard(s, []byte(point)))
	}

	slices.SortFunc(list, func(a, b Card) int {
		return cmp.Or(strings.Compare(a.Custodian, b.Custodian), strings.Compare(a.Holder, b.Holder), a.Added.Compare(b.Added), strings.Compare(a.Check, b.Check))
	})
	return list
}

// FindCard finds a card by its check value, with or without spaces.
func FindCard(s *state.State, check string) (Card, error) {
	id := strings.Join(strings.Fields(check), "")
	for _, c := range KnownCards(s) {
		if strings.EqualFold(c.ID(), id) {
			return c, nil
		}
	}
	message := fmt.Sprintf("no smart card with the check value %q is registered", acts.Line(check))
	return Card{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
}
