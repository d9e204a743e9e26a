package model

import (
	"slices"
	"strings"
	"time"
)

// A security officer can limit what a slot is for, and which accounts work with its keys. Package rules checks commands against these
// settings.

// A SlotSettings is the display name of a slot, what it may be used for, and by which accounts.
type SlotSettings struct {
	Name     string    `json:"name,omitempty"`     // the display name; if empty, the label is shown
	Uses     []string  `json:"uses,omitempty"`     // the allowed purposes, such as UseNewCA or UseOther, in a fixed order; see Uses
	Accounts string    `json:"accounts,omitempty"` // which accounts may work with the keys: AllAccounts, SelectedAccounts or NoAccounts
	Selected []string  `json:"selected,omitempty"` // the names of the accounts, with SelectedAccounts
	Set      time.Time `json:"set,omitzero"`       // when it was last changed
	By       string    `json:"by,omitempty"`
	Version  uint64    `json:"version,omitempty"` // increases with each change, and is 0 before the first; see cluster/rules/replaces.go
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

	// NewKeyPrefix makes a kind of key into the use of creating such keys.
	NewKeyPrefix = "new-"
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
func UsesOfKey(kind string) []string { return []string{kind, NewKeyPrefix + kind} }

// NewKeyUse returns the use that is needed to create a key of a kind.
func NewKeyUse(kind string) string { return NewKeyPrefix + kind }

// Allows reports whether a slot allows a use. By default, it allows all keys, but not escrow.
func (s SlotSettings) Allows(use string) bool {
	if s.Version == 0 {
		return use != UseEscrow && slices.Contains(Uses(), use)
	}
	return slices.Contains(s.Uses, use)
}

// Admits reports whether an account uses the slot. Its roles say what it may do there.
func (s SlotSettings) Admits(account string) bool {
	switch s.Accounts {
	case "", AllAccounts:
		return true
	case SelectedAccounts:
		return slices.Contains(s.Selected, account)
	}
	return false
}

// Restricted reports whether only some accounts use the slot, or none.
func (s SlotSettings) Restricted() bool { return s.Accounts != "" && s.Accounts != AllAccounts }

// Refuses returns why an actor may not use the slot for any of the uses, or nil if one is allowed. Without uses, only the actor
// is checked. The console of a node and its daemon are not accounts, so only the uses count for them.
func (s Slot) Refuses(a Actor, uses ...string) error {
	if a.Kind == ByAccount && !s.Settings.Admits(a.Name) {
		return Refuse("slot-of-others", a.Name, s.Label)
	}
	if len(uses) == 0 || slices.ContainsFunc(uses, s.Settings.Allows) {
		return nil
	}
	what := useNames[uses[0]]
	if len(uses) > 1 {
		what = strings.Replace(what, "existing ", "", 1)
	}
	return Refuse("slot-not-for", s.Label, what)
}

// useNames has the names of uses in refusals. They are in the audit log, so they must not change.
var useNames = map[string]string{
	UseNewCA: "new CA keys", UseNewOCSP: "new OCSP responder keys", UseNewOther: "new keys for other purposes",
	UseCA: "existing CA keys", UseOCSP: "existing OCSP responder keys", UseOther: "existing keys for other purposes", UseEscrow: "key escrow",
}

// Title returns the display name of a slot, with its label.
func (s Slot) Title() string {
	if s.Settings.Name == "" || s.Settings.Name == s.Label {
		return s.Label
	}
	return s.Settings.Name + " (" + s.Label + ")"
}
