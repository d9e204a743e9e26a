package fsm

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// A security officer can limit what a slot is for, and which accounts work with its keys. This file has these settings and the command
// that changes them. slots_uses.go checks commands against the allowed purposes.

// A Partition is the display name of a slot, what it may be used for, and by which accounts.
type Partition struct {
	Name     string    `json:"name,omitempty"`     // the display name; if empty, the label is shown
	Uses     []string  `json:"uses,omitempty"`     // the allowed purposes, such as UseNewCA or UseOther, in a fixed order; see Uses
	Accounts string    `json:"accounts,omitempty"` // which accounts may work with the keys: AllAccounts, SelectedAccounts or NoAccounts
	Selected []string  `json:"selected,omitempty"` // the names of the accounts, with SelectedAccounts
	Set      time.Time `json:"set,omitzero"`       // when it was last changed
	By       string    `json:"by,omitempty"`
	Version  uint64    `json:"version,omitempty"` // increases with each change, and is 0 before the first; see replacing
}

// The uses of a slot. A key is of one kind: UseCA, UseOCSP or UseOther. See UsesOfKey.
const (
	UseNewCA    = "new-ca" // create such keys
	UseNewOCSP  = "new-ocsp"
	UseNewOther = "new-other"
	UseCA       = "ca" // bring in such keys that were created elsewhere
	UseOCSP     = "ocsp"
	UseOther    = "other"
	UseEscrow   = "escrow" // hold master escrow keys
)

// Which accounts use a slot.
const (
	AllAccounts      = "all"
	SelectedAccounts = "selected"
	NoAccounts       = "none"
)

// Uses lists what a slot can be used for, in display order.
func Uses() []string {
	return []string{UseNewCA, UseNewOCSP, UseNewOther, UseCA, UseOCSP, UseOther, UseEscrow}
}

// KeyKinds lists the kinds of keys that uses distinguish.
func KeyKinds() []string { return []string{UseCA, UseOCSP, UseOther} }

// HeldKinds lists the kinds of keys that a slot can have: those of KeyKinds, and master escrow keys.
func HeldKinds() []string { return append(KeyKinds(), UseEscrow) }

// UsesOfKey returns the uses that allow certifying, signing with or sending a key of a kind, wherever the key was created. A slot needs
// to allow only one of them.
func UsesOfKey(kind string) []string { return []string{kind, newKey + kind} }

const newKey = "new-"

// NewKeyUse returns the use that is needed to create a key of a kind.
func NewKeyUse(kind string) string { return newKey + kind }

// Allows reports whether a slot allows a use. By default, it allows all keys, but not escrow.
func (p Partition) Allows(use string) bool {
	if p.Version == 0 {
		return use != UseEscrow && slices.Contains(Uses(), use)
	}
	return slices.Contains(p.Uses, use)
}

// Admits reports whether an account uses the slot. Its roles say what it may do there.
func (p Partition) Admits(account string) bool {
	switch p.Accounts {
	case "", AllAccounts:
		return true
	case SelectedAccounts:
		return slices.Contains(p.Selected, account)
	}
	return false
}

// restricted reports whether only some accounts use the slot, or none.
func (p Partition) restricted() bool { return p.Accounts != "" && p.Accounts != AllAccounts }

// Refuses returns why an actor may not use the slot for any of the uses, or nil if one is allowed. Without uses, only the actor
// is checked. The console of a node and its daemon are not accounts, so only the uses count for them.
func (s Slot) Refuses(a Actor, uses ...string) error {
	if a.Kind == ByAccount && !s.Partition.Admits(a.Name) {
		return refuse("slot-of-others", a.Name, s.Label)
	}
	if len(uses) == 0 || slices.ContainsFunc(uses, s.Partition.Allows) {
		return nil
	}
	what := useNames[uses[0]]
	if len(uses) > 1 {
		what = strings.Replace(what, "existing ", "", 1)
	}
	return refuse("slot-not-for", s.Label, what)
}

// useNames has the names of uses in refusals. They are in the audit log, so they must not change.
var useNames = map[string]string{
	UseNewCA: "new CA keys", UseNewOCSP: "new OCSP responder keys", UseNewOther: "new keys for other purposes",
	UseCA: "existing CA keys", UseOCSP: "existing OCSP responder keys", UseOther: "existing keys for other purposes", UseEscrow: "key escrow",
}

// Title returns the display name of a slot, with its label.
func (s Slot) Title() string {
	if s.Partition.Name == "" || s.Partition.Name == s.Label {
		return s.Label
	}
	return s.Partition.Name + " (" + s.Label + ")"
}

// KeyKind returns the purpose of a key in a slot, as far as any node knows it: one of HeldKinds.
func (s *State) KeyKind(slot, fingerprint string) string {
	if _, master := s.Escrow.Masters[fingerprint]; master {
		return UseEscrow
	}
	return kindOfUse(s.heldPurpose(slot, fingerprint))
}

// SetPartition sets the display name, uses and accounts of a slot.
type SetPartition struct {
	Slot     string   `json:"slot"`
	Name     string   `json:"name,omitempty"`
	Uses     []string `json:"uses"`
	Accounts string   `json:"accounts"`
	Selected []string `json:"selected,omitempty"`
	Replaces *uint64  `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetPartition) Kind() string { return slotPartition }
func (c *SetPartition) rules() rules { return scriptable(ofSlot(c.Slot), noEffects) }

func (c *SetPartition) describe() (string, string) {
	detail := "for " + strings.Join(c.Uses, ", ")
	if len(c.Uses) == 0 {
		detail = "for nothing"
	}

	detail += "; accounts: "
	switch n := len(c.Selected); {
	case n == 0:
		detail += c.Accounts
	case n > 5:
		detail += plural(n, "account")
	default:
		detail += strings.Join(c.Selected, ", ")
	}

	if c.Name != "" {
		detail = "called " + c.Name + "; " + detail
	}
	return "slot/" + c.Slot, clipTo(detail, maxText)
}

// maxSlotName bounds a display name, in characters: it has to fit on a line of a list.
const maxSlotName = 100

func (c *SetPartition) validate() error {
	if n := utf8.RuneCountInString(c.Name); n > maxSlotName {
		return Errorf(Invalid, "the display name has %d characters; at most %d are allowed", n, maxSlotName)
	}
	if strings.TrimSpace(c.Name) != c.Name {
		return Errorf(Invalid, "the display name begins or ends with a space")
	}

	for i, use := range c.Uses {
		if err := checkOneOf("use", use, Uses()...); err != nil {
			return err
		}
		if slices.Contains(c.Uses[:i], use) {
			return Errorf(Invalid, "the purpose %q is named twice", use)
		}
	}

	if (c.Accounts == SelectedAccounts) != (len(c.Selected) > 0) {
		return Errorf(Invalid, "name the accounts where some are selected, and only there")
	}

	for i, name := range c.Selected {
		if err := checkAccountName(name); err != nil {
			return err
		}
		if slices.Contains(c.Selected[:i], name) {
			return Errorf(Invalid, "the account %q is there twice", name)
		}
	}

	return check(checkLabel(c.Slot), checkText("the display name", c.Name, 4*maxSlotName),
		checkOneOf("accounts", c.Accounts, AllAccounts, SelectedAccounts, NoAccounts),
		checkRange("the number of accounts", len(c.Selected), 0, maxAccounts))
}

func (c *SetPartition) apply(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}

	for _, label := range sorted(s.Slots) {
		if c.Name != "" && label != c.Slot && (label == c.Name || s.Slots[label].Partition.Name == c.Name) {
			return refuse("slot-name-taken", c.Name, label)
		}
	}

	for _, name := range c.Selected {
		if _, there := s.Accounts[name]; !there {
			return refuse("no-account", name)
		}
	}

	p := Partition{Name: c.Name, Accounts: c.Accounts, Selected: slices.Sorted(slices.Values(c.Selected)), Set: m.Time, By: m.Actor.String(), Version: s.Index}
	for _, use := range Uses() {
		if slices.Contains(c.Uses, use) {
			p.Uses = append(p.Uses, use)
		}
	}

	slot.Partition = p
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}

// deselect removes a deleted account from all slots, because a later account with that name is another person.
func (s *State) deselect(account string) {
	for _, slots := range []*map[string]Slot{&s.Slots, &s.Removed} {
		for _, name := range sorted(*slots) {
			slot := (*slots)[name]
			if at := slices.Index(slot.Partition.Selected, account); at >= 0 {
				slot.Partition.Selected = slices.Delete(slices.Clone(slot.Partition.Selected), at, at+1)
				*slots = with(*slots, name, slot)
			}
		}
	}
}
