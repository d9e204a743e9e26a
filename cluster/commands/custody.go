package commands

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

var sealedPattern = regexp.MustCompile(`^\$argon2id\$v=19\$m=[0-9]{1,9},t=[0-9]{1,3},p=[0-9]{1,3}\$[A-Za-z0-9+/]+\$[A-Za-z0-9+/]+$`)

// PutCustodian gives the acting account a custodian key (New, or another one), or another passphrase for
// the key that it has. Nobody can do that for somebody else.
type PutCustodian struct {
	Account string `json:"account"`
	Key     string `json:"key"`
	Public  []byte `json:"public,omitempty"` // of a new key; empty: the key stays, and is sealed anew
	Sealed  string `json:"sealed"`
}

func (c *PutCustodian) Kind() string { return "custodian.put" }

func (c *PutCustodian) Describe() (string, string) {
	if len(c.Public) > 0 {
		return "account/" + c.Account, "a new custodian key"
	}
	return "account/" + c.Account, "another custodian passphrase"
}

func (c *PutCustodian) Validate() error {
	if len(c.Sealed) > model.MaxSealedKey || !sealedPattern.MatchString(c.Sealed) { // it may be anything: not for a message
		return model.Errorf(model.Invalid, "the custodian key of %q is not encrypted in a known format", model.Clip(c.Account))
	}
	if len(c.Public) > model.MaxCustodianKey {
		return model.Errorf(model.Invalid, "the public custodian key is too long: %d bytes, at most %d are allowed", len(c.Public), model.MaxCustodianKey)
	}
	return model.Check(model.CheckAccountName(c.Account), model.CheckToken("key id", c.Key))
}

// PutSplit publishes a split: of a new secret (the next generation), or of the same secret to other
// holders (the same generation). Base names the newest split that it was made for, so that of two people
// who change at once one is refused.
type PutSplit struct {
	Slot  string      `json:"slot"`
	Base  string      `json:"base,omitempty"` // empty: there is none yet
	Split model.Split `json:"split"`          // Created, By and Stray are set by apply
}

func (c *PutSplit) Kind() string { return "custody.put" }

func (c *PutSplit) Describe() (string, string) {
	p := c.Split
	holders := p.Holders()
	for i, share := range p.Shares {
		for _, card := range share.Cards {
			holders[i] += " [card " + model.CardCheck(card.Point) + "]"
		}
	}
	detail := "generation " + strconv.Itoa(p.Generation) + ", " + strconv.Itoa(p.Threshold) + " of " + strings.Join(holders, ", ")
	if p.Cards {
		detail += "; smart cards are required"
	}
	return "slot/" + c.Slot, detail
}

func (c *PutSplit) Validate() error {
	p := &c.Split
	least := model.FewestCustodians(p.Cards)
	if n := len(p.Shares); n < least || n > model.MaxHolders {
		return model.Errorf(model.Invalid, "%s: a code is shared by %d to %d people", model.Plural(n, "custodian"), least, model.MaxHolders)
	}
	if p.Cards && (p.Threshold < 1 || slices.ContainsFunc(p.Shares, func(s model.Share) bool { return len(s.Cards) == 0 })) {
		return model.Errorf(model.Invalid, "a slot that requires smart cards needs at least one custodian, and a card for each")
	}
	if p.Threshold < least {
		return model.Errorf(model.Invalid, "with a threshold of %d, one person alone could activate the slot: choose at least 2, or use manual mode", p.Threshold)
	}
	if p.Threshold > len(p.Shares) {
		return model.Errorf(model.Invalid, "%d of %d custodians cannot be required: choose a threshold that is not larger than the number of custodians",
			p.Threshold, len(p.Shares))
	}
	if err := model.Check(
		model.CheckLabel(c.Slot),
		model.CheckToken("split id", p.ID),
		model.CheckRange("generation", p.Generation, 1, model.MaxGeneration),
		model.CheckHash("check value", p.Check),
	); err != nil {
		return err
	}
	if err := model.Optional(c.Base, model.CheckToken("split id", c.Base)); err != nil {
		return err
	}
	if len(p.Nodes) == 0 || !slices.IsSorted(p.Nodes) {
		return model.Errorf(model.Invalid, "the nodes whose tokens take the shared code are missing or not in order")
	}
	return model.Check(model.CheckNames("shared code", p.Nodes, model.MaxNodes), checkShares(p.Shares))
}

func checkShares(shares []model.Share) error {
	taken := map[int]bool{}
	for i, share := range shares {
		if err := model.Check(
			model.CheckAccountName(share.Account),
			model.CheckRange("index of a share", share.Index, 1, model.MaxHolders),
			share.CheckSealed(),
			model.CheckHash("check value", share.Check),
		); err != nil {
			return err
		}
		switch {
		case i > 0 && shares[i-1].Account == share.Account:
			return model.Errorf(model.Invalid, "%q is named twice: each custodian has one share", share.Account)
		case i > 0 && shares[i-1].Account > share.Account:
			return model.Errorf(model.Invalid, "the shares are not in the order of their holders")
		case taken[share.Index]:
			return model.Errorf(model.Invalid, "two shares have the index %d", share.Index)
		}
		taken[share.Index] = true
	}
	return nil
}

// givenUp is the detail of a removal with giveUp.
func givenUp(giveUp bool) string {
	if giveUp {
		return "codes that custodians share are given up"
	}
	return ""
}

// RemoveSplit takes back the newest split, as long as no token has taken its code from it.
type RemoveSplit struct {
	Slot  string `json:"slot"`
	Split string `json:"split"`
}

func (c *RemoveSplit) Kind() string               { return "custody.remove" }
func (c *RemoveSplit) Describe() (string, string) { return "slot/" + c.Slot, "split " + c.Split }

func (c *RemoveSplit) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("split id", c.Split))
}
