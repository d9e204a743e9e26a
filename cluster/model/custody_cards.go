package model

import (
	"bytes"
	"slices"
	"time"
)

// A CustodianCard is a smart card of a custodian. It is identified by its public key.
type CustodianCard struct {
	Point []byte    `json:"point"` // uncompressed, on P-256, P-384 or P-521
	Added time.Time `json:"added"`

	Software bool `json:"software,omitempty"` // the program that read it reported that it is a file
}

// Check returns the check value of the card.
func (c CustodianCard) Check() string { return CardCheck(c.Point) }

// A CardShare is a share, encrypted for one smart card with HPKE.
type CardShare struct {
	Point  []byte `json:"point"`
	Sealed []byte `json:"sealed"`
}

const (
	// MaxCustodianCards bounds the smart cards of one account.
	MaxCustodianCards = 3

	MaxCardsOfShare = 10  // including those that were removed since the code was set
	maxCardShare    = 256 // a point of up to 133 bytes, and 82 more bytes
)

func CheckCardShares(list []CardShare) error {
	for i, c := range list {
		if err := Check(CheckPoint(c.Point), CheckRange("length of a share for a card", len(c.Sealed), 1, maxCardShare)); err != nil {
			return err
		}
		if (Share{Cards: list[:i]}).On(c.Point) {
			return Errorf(Invalid, "a share is encrypted twice for the card %s", CardCheck(c.Point))
		}
	}
	return CheckRange("number of cards for a share", len(list), 1, MaxCustodianCards)
}

// On reports whether the share is encrypted for the card with this public key.
func (share Share) On(point []byte) bool {
	return slices.ContainsFunc(share.Cards, func(c CardShare) bool { return bytes.Equal(c.Point, point) })
}

// Card returns the index in c.Cards of the card with this public key, or -1.
func (c Custodian) Card(point []byte) int {
	return slices.IndexFunc(c.Cards, func(k CustodianCard) bool { return bytes.Equal(k.Point, point) })
}

// RequiresCards reports whether only smart cards open the code that a token has. The newest split says nothing about a token that has
// not taken its code yet.
func (s Slot) RequiresCards(seat Seat) bool {
	p, _ := s.Generation(seat.Generation)
	next, changing := s.Generation(seat.Next)
	return seat.Mode == Shared && p.Cards && (!changing || next.Cards)
}

// A SlotShare is a share with its slot and split.
type SlotShare struct {
	Slot  string
	Split Split
	Share
}

// A CopiedShare is the account's share of a split, encrypted for a spare card.
type CopiedShare struct {
	Slot   string `json:"slot"`
	Split  string `json:"split"`
	Sealed []byte `json:"sealed"`
}
