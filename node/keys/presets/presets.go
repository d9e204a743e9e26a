// Package presets derives the settings of a new slot from what it is for. The preset itself is not stored, so it cannot contradict
// settings that were changed later.
package presets

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// The names of the presets.
const (
	RootCA   = "root-ca"
	OnlineCA = "online-ca"
	Servers  = "servers"
	Escrow   = "escrow"
)

// KeptMode is the authentication mode in which a token keeps the code that people know, and the node stores it.
const KeptMode = "kept"

// A Preset is one thing that a slot can be for.
type Preset struct {
	Name, Title, About string
	Proposal
}

// A Proposal has the settings that suit a new slot. Those that it lacks keep their defaults.
type Proposal struct {
	Mode   string   `json:"mode,omitempty"`   // the authentication mode
	Sync   string   `json:"sync,omitempty"`   // the synchronization mode
	Domain bool     `json:"domain,omitempty"` // whether the slot gets a key domain
	Uses   []string `json:"uses,omitempty"`   // the allowed purposes
	Notes  []string `json:"notes,omitempty"`  // why settings differ from the usual ones, as text
}

// All returns the presets in display order.
func All() []Preset {
	return []Preset{
		{RootCA, "Root CA, kept closed", "It signs rarely, and people activate it each time.",
			Proposal{Mode: model.Manual, Sync: model.OnApproval, Domain: true, Uses: []string{model.UseNewCA, model.UseCA}}},
		// CA programs also create keys without a CA certificate, which would not be copied without UseOther.
		{OnlineCA, "Online CA", "An issuing CA that must sign at any time, on each node.",
			Proposal{Mode: model.Generated, Sync: model.Automatic, Domain: true,
				Uses: []string{model.UseNewCA, model.UseNewOCSP, model.UseCA, model.UseOCSP, model.UseOther}}},
		{Servers, "Servers", "Keys for TLS, code signing and other programs.",
			Proposal{Mode: model.Generated, Sync: model.Automatic, Uses: []string{model.UseNewOther, model.UseOther}}},
		// With a generated code, root on a node could open the copies of keys from manual slots.
		{Escrow, "Escrow", "The key that recovers lost keys of other slots.",
			Proposal{Mode: model.Manual, Sync: model.Automatic, Uses: []string{model.UseEscrow}}},
	}
}

// Names returns the names of all presets.
func Names() (names []string) {
	for _, p := range All() {
		names = append(names, p.Name)
	}
	return names
}

// Current returns the name that a preset has now, for any name that was released.
func Current(name string) string {
	if name == "offline-root" {
		return RootCA
	}
	return name
}

// Named returns the preset with a name.
func Named(name string) (Preset, bool) {
	if i := slices.Index(Names(), Current(name)); i >= 0 {
		return All()[i], true
	}
	return Preset{}, false
}

// Of returns the name of the preset that allows the same new keys as a slot, or "".
func Of(slot model.Slot) string {
	for _, p := range All() {
		differs := func(use string) bool { return slot.Settings.Allows(use) != slices.Contains(p.Uses, use) }
		if !slices.ContainsFunc([]string{model.UseNewCA, model.UseNewOCSP, model.UseNewOther, model.UseEscrow}, differs) {
			return p.Name
		}
	}
	return ""
}

// Facts limit what can be proposed.
type Facts struct {
	Adopted     bool // the token exists, and programs may depend on its code and keys
	ModeCovered bool // a policy requires approval before a node stores a code that people know
	SyncCovered bool // a policy requires approval to copy keys over the network
}

// Propose returns the settings of the preset for a token and a cluster with some facts.
func (p Preset) Propose(f Facts) Proposal {
	s := p.Proposal
	if f.Adopted {
		s = s.forExistingToken(f)
	}
	if f.SyncCovered {
		s.Sync = model.ByHand
		s.Notes = append(s.Notes, "A policy requires approval to copy keys over the network: request that afterwards.")
	}
	return s
}

// forExistingToken changes what would stop the programs of a token: it keeps its code, and all its keys stay usable.
func (p Proposal) forExistingToken(f Facts) Proposal {
	allowed := p.Uses
	p.Uses = slices.DeleteFunc(model.Uses(), func(use string) bool {
		return !slices.Contains(allowed, use) && !slices.Contains(model.KeyKinds(), use)
	})

	if p.Domain {
		p.Domain = false
		p.Notes = append(p.Notes, "An existing token gets its key domain afterwards, with its SO PIN: see \"keyferry domains create\".")
	}

	switch {
	case p.Mode != model.Generated:
	case f.ModeCovered:
		p.Mode = model.Manual
		p.Notes = append(p.Notes, "A policy requires approval before a node stores the authentication code: request stored mode afterwards.")
	default:
		p.Mode = KeptMode
	}
	return p
}
