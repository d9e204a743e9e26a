package slotpages

import (
	"maps"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// This file has what follows from what a slot is for: the values of its form, and the steps after it.

// propose fills in a new form from its preset, and returns the notes on that.
func propose(c *base.Call, f *base.Form, n slots.NewSlot) ([]string, error) {
	preview, err := c.Member.PreviewSlot(c.Request().Context(), slots.Request{NewSlot: n, For: f.Text("for")})
	if err != nil {
		return nil, err
	}

	p := *preview.Proposal
	if why := c.Member.Slots.UsesObstacle(c.Actor); why != "" && len(p.Uses) > 0 {
		p.Uses = nil
		p.Notes = append(p.Notes, "The allowed purposes must be set afterwards: "+why+".")
	}

	f.FilledFrom(&base.Form{Values: url.Values{"mode": {p.Mode}, "sync": {p.Sync}, "use": p.Uses}})
	if !preview.New && c.Member.State().Labeled(n.Label).Domain.ID == "" {
		f.Values.Set("protection", noDomain)
	}
	return p.Notes, nil
}

// The values of the field "protection". Without one, the node decides.
const (
	withDomain = "domain"
	noDomain   = "none"
	sealKeys   = "seal" // non-extractable keys instead of a domain
)

// readProtection adds to a request what the form says about the protection of keys.
func readProtection(f *base.Form, r *slots.Request) {
	r.NoBackup = f.Text("no_backup") != ""
	protection := f.Text("protection")
	if f.Text("domain") != "" { // the form of a node that still runs 1.2.0
		protection = withDomain
	}

	switch protection {
	case withDomain:
		r.WithDomain = new(true)
	case noDomain:
		r.WithDomain = new(false)
	case sealKeys:
		r.NonExtractable = true
	}
}

// GetsDomain reports whether the settings in the form give a new slot a key domain.
func (SlotFormView) GetsDomain(f *base.Form) bool {
	r := slots.Request{NewSlot: slots.NewSlot{Mode: f.Text("mode"), Serial: f.Text("serial"), Uses: f.Values["use"]}, For: f.Text("for")}
	readProtection(f, &r)
	return r.WantsDomain()
}

// Presets returns what a slot can be for.
func (SlotFormView) Presets() []presets.Preset { return presets.All() }

// PathFor returns the address of the same form for another preset.
func (SlotFormView) PathFor(f *base.Form, preset string) string {
	query := url.Values{"for": {preset}}
	for _, g := range f.Given("label", "module", "serial") {
		query.Set(g.Name, g.Value)
	}
	return "/new-slot?" + query.Encode()
}

// UseList names the purposes that the form selects.
func (SlotFormView) UseList(f *base.Form) string {
	return base.UseList(model.SlotSettings{Version: 1, Uses: f.Values["use"]})
}

// unusedTokens returns links to the forms that take over the tokens which are in no slot.
func unusedTokens(c *base.Call, preset string) (links []base.Crumb) {
	for _, h := range c.Member.HSMs.ListFor(c.Request().Context(), c.Actor, false).HSMs {
		for _, t := range h.Tokens {
			if t.Next != nil && t.Next.Do == hsms.TakeToken {
				path := base.TakeTokenPath(h.Module, t.Serial, t.Label) + "&for=" + url.QueryEscape(preset)
				links = append(links, base.Crumb{Text: t.Label + " on " + h.Node, Path: c.Glance().PageOn(h.Node, path)})
			}
		}
	}
	return links
}

// checkProposed refuses settings that were proposed before the label was chosen, and do not suit it.
func checkProposed(c *base.Call, f *base.Form, r slots.Request) {
	s := c.Member.State()
	if slot, exists := s.Slots[r.Label]; exists && slot.Domain.ID == "" && r.WantsDomain() {
		f.Fail("label", "Slot %s already exists, without a key domain. Choose another label.", r.Label)
	}
	if s.Labeled(r.Label).Label == "" && len(r.Uses) == 0 && c.Member.Slots.UsesObstacle(c.Actor) == "" {
		f.Fail("use", "Select at least one purpose.")
	}
}

// afterNewSlot returns the page that follows the creation of a slot.
func afterNewSlot(preset string, n slots.NewSlot) string {
	switch {
	case preset == presets.Escrow:
		return "/escrow"
	case preset == "" || n.Serial != "":
		return paths.Slot(n.Label)
	}
	return paths.Slot(n.Label) + "/new-key"
}

// SlotsFor returns the labels of the slots whose purposes are those of a preset.
func SlotsFor(s *state.State, preset string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Slots)), func(label string) bool { return presets.Of(s.Slots[label]) != preset })
}
