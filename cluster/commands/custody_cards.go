package commands

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/model"
)

// AddCustodianCard registers a smart card for the acting account.
type AddCustodianCard struct {
	Account  string `json:"account"`
	Point    []byte `json:"point"`
	Software bool   `json:"software,omitempty"`

	// Beside is the registered card that has authorized a spare. Without it, anyone with the password alone could add a card
	// unnoticed, and get a share of the next code.
	Beside []byte              `json:"beside,omitempty"`
	Copies []model.CopiedShare `json:"copies,omitempty"` // of the shares of that card
}

func (c *AddCustodianCard) Kind() string { return "custodian.card" }

func (c *AddCustodianCard) Describe() (string, string) {
	detail := "card " + model.CardCheck(c.Point)
	if len(c.Beside) > 0 {
		detail += ", a spare of " + model.CardCheck(c.Beside) + " with " + model.Plural(len(c.Copies), "share")
	}
	return "account/" + c.Account, detail
}

func (c *AddCustodianCard) Validate() error {
	if len(c.Beside) > 0 || len(c.Copies) > 0 {
		if err := model.CheckPoint(c.Beside); err != nil {
			return err
		}
	}
	for _, copied := range c.Copies {
		if err := model.Check(
			model.CheckLabel(copied.Slot),
			model.CheckToken("split id", copied.Split),
			model.CheckCardShares([]model.CardShare{{Point: c.Point, Sealed: copied.Sealed}}),
		); err != nil {
			return err
		}
	}
	return model.Check(model.CheckAccountName(c.Account), model.CheckPoint(c.Point))
}

// RemoveCustodianCard unregisters a card. Its holder or a security officer may send it. It is never refused for leaving too few
// custodians: a stolen card must not count, and registering the card again undoes it.
type RemoveCustodianCard struct {
	Account string `json:"account"`
	Point   []byte `json:"point"`
}

func (c *RemoveCustodianCard) Kind() string { return "custodian.card-gone" }

func (c *RemoveCustodianCard) Describe() (string, string) {
	return "account/" + c.Account, "card " + model.CardCheck(c.Point)
}

func (c *RemoveCustodianCard) Validate() error {
	return model.Check(model.CheckAccountName(c.Account), model.CheckPoint(c.Point))
}

// HandOverCard records that another person has a custodian's card, and with it the shares that it opens.
type HandOverCard struct {
	Point   []byte `json:"point"`
	From    string `json:"from,omitempty"` // the account for which it is registered, if there is one
	Account string `json:"account"`
	Holder  string `json:"holder,omitempty"` // the person's name, if the card is registered for backups, too

	Software bool `json:"software,omitempty"`
}

func (c *HandOverCard) Kind() string { return "custodian.hand-over" }

func (c *HandOverCard) Describe() (string, string) {
	detail := "card " + model.CardCheck(c.Point) + " of " + cmp.Or(c.From, "no current custodian") + " with its shares"
	if c.Holder != "" {
		detail += "; for backups, its holder is " + c.Holder
	}
	return "account/" + c.Account, detail + "; both people have to change its PIN"
}

func (c *HandOverCard) Validate() error {
	return model.Check(
		model.CheckPoint(c.Point),
		model.CheckAccountName(c.Account),
		model.CheckText("the former holder", c.From, model.MaxHolderName),
		model.CheckText("the name of the person who has the card", c.Holder, model.MaxHolderName),
	)
}
