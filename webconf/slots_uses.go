package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/paths"
)

// useWords holds the display names of the uses of slots.
var useWords = map[string]string{
	cluster.UseNewCA: "New CA keys", cluster.UseNewOCSP: "New OCSP responder keys", cluster.UseNewOther: "Other new keys",
	cluster.UseCA: "Existing CA keys", cluster.UseOCSP: "Existing OCSP responder keys", cluster.UseOther: "Other existing keys",
	cluster.UseEscrow: "Key escrow",
}

// kindWords holds the names of key purposes in forms.
var kindWords = map[string]string{cluster.UseCA: "CA", cluster.UseOCSP: "OCSP responder", cluster.UseOther: "Something else, such as TLS or code signing"}

// purposeWords holds the names of key purposes in text.
var purposeWords = map[string]string{cluster.UseCA: "CA", cluster.UseOCSP: "OCSP responder",
	cluster.UseOther: "other purposes", cluster.UseEscrow: "key escrow"}

// A choice is a checkbox or an option of a list.
type choice struct {
	Value, Words string
	Chosen       bool
}

// keyKinds returns the purposes that the slot allows for a new or imported key. It selects chosen, or else the first one.
func keyKinds(slot cluster.Slot, use func(kind string) string, chosen string) []choice {
	var list []choice
	for _, kind := range cluster.KeyKinds() {
		if slot.Partition.Allows(use(kind)) {
			list = append(list, choice{kind, kindWords[kind], kind == chosen || chosen == "" && len(list) == 0})
		}
	}
	return list
}

// A usesView shows the uses and accounts of a slot, with a form to change them.
type usesView struct {
	Values   *form
	Uses     []choice
	Accounts []choice // that can be selected
}

// newUsesView shows the current settings of a slot, or the refused input in f.
func newUsesView(s *cluster.State, label string, f *form) *usesView {
	p := s.Slots[label].Partition
	values := f.Of("uses")
	if values == nil || values.status == http.StatusConflict {
		shown := newForm("uses", map[string]string{"name": p.Name, "accounts": accountsOf(p), "version": versionText(p.Version)})
		for _, use := range cluster.Uses() {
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
	u := &usesView{Values: values, Uses: useChoices(values)}
	for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
		works := slices.ContainsFunc(s.Accounts[name].Roles, func(r cluster.RoleGrant) bool {
			return r.Role == cluster.CryptoOfficer && r.Reaches(s.Slots[label])
		})
		if works || values.Has("account", name) {
			u.Accounts = append(u.Accounts, choice{name, name, values.Has("account", name)})
		}
	}
	return u
}

func useChoices(f *form) (list []choice) {
	for _, use := range cluster.Uses() {
		list = append(list, choice{use, useWords[use], f.Has("use", use)})
	}
	return list
}

func accountsOf(p cluster.Partition) string {
	if p.Accounts == "" {
		return cluster.AllAccounts
	}
	return p.Accounts
}

// AllowedUses names what the slot may be used for.
func (v slotData) AllowedUses() string {
	p := v.Slot.Partition
	if p.Version == 0 {
		return "All except key escrow"
	}
	return cmp.Or(useList(p), "None")
}

// useList names the uses that a slot allows.
func useList(p cluster.Partition) string {
	var allowed []string
	for _, use := range cluster.Uses() {
		switch text := useWords[use]; {
		case !p.Allows(use):
		case len(allowed) == 0:
			allowed = append(allowed, text)
		default:
			allowed = append(allowed, strings.ToLower(text[:1])+text[1:])
		}
	}
	return strings.Join(allowed, ", ")
}

// AllowedAccounts names who may work with its keys.
func (v slotData) AllowedAccounts() string {
	p := v.Slot.Partition
	switch {
	case accountsOf(p) == cluster.AllAccounts:
		return "All, with the role for it"
	case len(p.Selected) > 0:
		return strings.Join(p.Selected, ", ")
	}
	return "None"
}

// setUses changes the uses and accounts of a slot. Of two concurrent changes, the second is refused and shows the current values.
func setUses(c *call) error {
	label := c.Param("label")
	f, show := c.readForm("uses"), showSlotAction("uses")
	saw, err := f.version("version")
	if err != nil {
		return err
	}
	q := &cluster.SetPartition{Slot: label, Name: f.text("name"), Uses: f.Values["use"], Accounts: f.text("accounts"), Replaces: saw}
	if q.Accounts == cluster.SelectedAccounts {
		if q.Selected = f.Values["account"]; len(q.Selected) == 0 {
			f.fail("account", "Select at least one account, or choose that no account uses the slot.")
			return show(c, f)
		}
	}
	_, err = c.m.Slots.SetPartition(c.Request().Context(), c.actor, q)
	switch {
	case err == nil:
		return c.done(paths.Slot(label), fmt.Sprintf("What slot %s may be used for has been saved.", label))
	case f.outdated(err):
		return show(c, f)
	}
	return c.again(f, "name", err, show)
}

// SlotTitle returns the display name of a slot with its label, for lists and menus.
func (f frame) SlotTitle(label string) string {
	if f.state == nil || f.state.Slots[label].Label == "" {
		return label
	}
	return f.state.Slots[label].Title()
}

// KeyUse returns the purpose of a key.
func (f frame) KeyUse(slot, fingerprint string) string {
	if f.state == nil {
		return ""
	}
	return purposeWords[f.state.KeyKind(slot, fingerprint)]
}

// NewKeyUse returns the purpose of the keys that a signing client creates, if it can create any.
func (f frame) NewKeyUse(c cluster.SigningClient) string {
	if f.state == nil || !c.May(cluster.RightCreate) {
		return ""
	}
	kind, _ := f.state.NewKeyPurpose(c)
	return purposeWords[kind]
}

// SlotUses returns the uses of a slot for a list, if they are limited.
func (f frame) SlotUses(label string) string {
	if f.state == nil {
		return ""
	}
	p := f.state.Slots[label].Partition
	if p.Version == 0 || len(p.Uses) >= len(cluster.Uses())-1 {
		return ""
	}
	return cmp.Or(useList(p), "For no keys")
}
