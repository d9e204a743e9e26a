package base

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
)

// SlotActive reports whether a slot is active on a node, as that node last reported.
func (f Frame) SlotActive(slot, node string) bool {
	return f.state != nil && f.state.Slots[slot].Seats[node].State == model.Active
}

// Vanished counts the keys that have vanished, which lists of keys do not have.
func (f Frame) Vanished() int {
	if f.state == nil {
		return 0
	}
	return len(f.state.VanishedKeys())
}

// PackageFile is the address of a package's file: here, or on the node that created it while a receiver waits for it. It is empty if
// there is none, or if the person may not download it.
func (f Frame) PackageFile(p coverage.PackageView) string {
	path := paths.Package(p.SHA256) + "/file"
	switch {
	case f.Permits == nil || !f.Permits(model.MaySynchronize, p.Slot):
		return ""
	case p.Here:
		return path
	// The file is on the node that created the package. It is offered if people carry it, and a receiver still waits for it.
	case !p.Mine && !p.Auto && slices.ContainsFunc(p.On, func(o coverage.PackageOn) bool { return o.State == coverage.PackageWaiting }):
		return paths.On(p.Source, path)
	}
	return ""
}

// SlotTitle returns the display name of a slot with its label, for lists and menus.
func (f Frame) SlotTitle(label string) string {
	if f.state == nil || f.state.Slots[label].Label == "" {
		return label
	}
	return f.state.Slots[label].Title()
}

// KeyUse returns the purpose of a key.
func (f Frame) KeyUse(slot, fingerprint string) string {
	if f.state == nil {
		return ""
	}
	return PurposeWords[f.state.KeyKind(slot, fingerprint)]
}

// NewKeyUse returns the purpose of the keys that a signing client creates, if it can create any.
func (f Frame) NewKeyUse(c model.Client) string {
	if f.state == nil || !c.May(model.RightCreate) {
		return ""
	}
	kind, _ := f.state.NewKeyPurpose(c)
	return PurposeWords[kind]
}

// SlotUses returns the uses of a slot for a list, if they are limited.
func (f Frame) SlotUses(label string) string {
	if f.state == nil {
		return ""
	}
	p := f.state.Slots[label].Settings
	if p.Version == 0 || len(p.Uses) >= len(model.Uses())-1 {
		return ""
	}
	return cmp.Or(UseList(p), "For no keys")
}
