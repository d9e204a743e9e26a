package slotpages

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A usesView shows the uses and accounts of a slot, with a form to change them.
type usesView struct {
	Values   *base.Form
	Uses     []base.Choice
	Accounts []base.Choice // that can be selected
	Exposes  bool          // with its known code, CA keys could be taken if the slot allowed them
}

// newUsesView shows the current settings of a slot, or the refused input in f.
func newUsesView(s *state.State, label string, f *base.Form) *usesView {
	p := s.Slots[label].Settings
	values := f.Of("uses")
	if values == nil || values.Status == http.StatusConflict {
		shown := base.NewForm("uses", map[string]string{"name": p.Name, "accounts": accountsOf(p), "version": base.VersionText(p.Version)})
		for _, use := range model.Uses() {
			if p.Allows(use) {
				shown.Values.Add("use", use)
			}
		}
		shown.Values["account"] = p.Selected
		if values != nil {
			shown.Errors = values.Errors
		}
		values = shown
	}

	u := &usesView{Values: values, Uses: useChoices(values), Exposes: exposure.ExposedByCAPurposes(s, label)}
	for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
		works := slices.ContainsFunc(s.Accounts[name].Roles, func(r model.RoleGrant) bool {
			return r.Role == model.CryptoOfficer && r.Reaches(s.Slots[label])
		})
		if works || values.Has("account", name) {
			u.Accounts = append(u.Accounts, base.Choice{Value: name, Words: name, Chosen: values.Has("account", name)})
		}
	}

	return u
}

func useChoices(f *base.Form) (list []base.Choice) {
	for _, use := range model.Uses() {
		list = append(list, base.Choice{Value: use, Words: base.UseWords[use], Chosen: f.Has("use", use)})
	}
	return list
}

func accountsOf(p model.SlotSettings) string {
	if p.Accounts == "" {
		return model.AllAccounts
	}
	return p.Accounts
}

// AllowedUses names what the slot may be used for.
func (v slotData) AllowedUses() string {
	p := v.Slot.Settings
	if p.Version == 0 {
		return "All except key escrow"
	}
	return cmp.Or(base.UseList(p), "None")
}

// AllowedAccounts names who may work with its keys.
func (v slotData) AllowedAccounts() string {
	p := v.Slot.Settings
	switch {
	case accountsOf(p) == model.AllAccounts:
		return "All, with the role for it"
	case len(p.Selected) > 0:
		return strings.Join(p.Selected, ", ")
	}
	return "None"
}

// LimitsAccounts reports whether only some of the accounts with a role for the slot may use it.
func (v slotData) LimitsAccounts() bool { return accountsOf(v.Slot.Settings) != model.AllAccounts }

// setUses changes the uses and accounts of a slot. Of two concurrent changes, the second is refused and shows the current values.
func setUses(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("uses")
	show := showSlotAction("uses")
	saw, err := f.Version("version")
	if err != nil {
		return err
	}

	q := &commands.SetSlotSettings{Slot: label, Name: f.Text("name"), Uses: f.Values["use"], Accounts: f.Text("accounts"), Replaces: saw}
	if q.Accounts == model.SelectedAccounts {
		if q.Selected = f.Values["account"]; len(q.Selected) == 0 {
			f.Fail("account", "Select at least one account, or choose that no account uses the slot.")
			return show(c, f)
		}
	}

	err = c.Member.SetSlotSettings(c.Request().Context(), c.Caller(), q, f.Has("domain", "false"))
	switch {
	case err == nil:
		return c.Done(paths.Slot(label), fmt.Sprintf("What slot %s may be used for has been saved.", label))
	case f.Outdated(err):
		return show(c, f)
	}
	return c.ShowAgain(f, "name", err, show)
}
