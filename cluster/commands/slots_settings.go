package commands

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster/model"
)

// MaxSlotName bounds a display name, in characters: it has to fit on a line of a list.
const MaxSlotName = 100

// SetSlotSettings sets the display name, uses and accounts of a slot.
type SetSlotSettings struct {
	Slot     string   `json:"slot"`
	Name     string   `json:"name,omitempty"`
	Uses     []string `json:"uses"`
	Accounts string   `json:"accounts"`
	Selected []string `json:"selected,omitempty"`
	Replaces *uint64  `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetSlotSettings) Kind() string { return model.ActSlotSettings }

func (c *SetSlotSettings) Describe() (string, string) {
	detail := "for " + strings.Join(c.Uses, ", ")
	if len(c.Uses) == 0 {
		detail = "for nothing"
	}

	detail += "; accounts: "
	switch n := len(c.Selected); {
	case n == 0:
		detail += c.Accounts
	case n > 5:
		detail += model.Plural(n, "account")
	default:
		detail += strings.Join(c.Selected, ", ")
	}

	if c.Name != "" {
		detail = "called " + c.Name + "; " + detail
	}
	return "slot/" + c.Slot, model.ClipTo(detail, model.MaxText)
}

func (c *SetSlotSettings) Validate() error {
	if n := utf8.RuneCountInString(c.Name); n > MaxSlotName {
		return model.Errorf(model.Invalid, "the display name has %d characters; at most %d are allowed", n, MaxSlotName)
	}
	if strings.TrimSpace(c.Name) != c.Name {
		return model.Errorf(model.Invalid, "the display name begins or ends with a space")
	}

	for i, use := range c.Uses {
		if err := model.CheckOneOf("use", use, model.Uses()...); err != nil {
			return err
		}
		if slices.Contains(c.Uses[:i], use) {
			return model.Errorf(model.Invalid, "the purpose %q is named twice", use)
		}
	}

	if (c.Accounts == model.SelectedAccounts) != (len(c.Selected) > 0) {
		return model.Errorf(model.Invalid, "name the accounts where some are selected, and only there")
	}

	for i, name := range c.Selected {
		if err := model.CheckAccountName(name); err != nil {
			return err
		}
		if slices.Contains(c.Selected[:i], name) {
			return model.Errorf(model.Invalid, "the account %q is there twice", name)
		}
	}

	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckText("the display name", c.Name, 4*MaxSlotName),
		model.CheckOneOf("accounts", c.Accounts, model.AllAccounts, model.SelectedAccounts, model.NoAccounts),
		model.CheckRange("the number of accounts", len(c.Selected), 0, model.MaxAccounts),
	)
}

// SetIsolation isolates a slot, or ends its isolation.
type SetIsolation struct {
	Slot     string `json:"slot"`
	Isolated bool   `json:"isolated"`
}

func (c *SetIsolation) Kind() string    { return ActSlotIsolate }
func (c *SetIsolation) Validate() error { return model.CheckLabel(c.Slot) }

func (c *SetIsolation) Describe() (string, string) {
	if c.Isolated {
		return "slot/" + c.Slot, "isolated"
	}
	return "slot/" + c.Slot, "no longer isolated"
}
