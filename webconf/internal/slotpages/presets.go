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
	p, err := c.Member.ProposeSlot(c.Request().Context(), c.Actor, f.Text("for"), n)
	f.FilledFrom(&base.Form{Values: url.Values{"mode": {p.Mode}, "sync": {p.Sync}, "use": p.Uses}})
	if p.Domain {
		f.Values.Set("domain", "yes")
	}
	return p.Notes, err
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

// checkProposed refuses settings that were proposed before the label and the module were chosen, and do not suit those.
func checkProposed(c *base.Call, f *base.Form, n slots.NewSlot) {
	slot := c.Member.State().Labeled(n.Label)
	if _, why := c.Member.Modules.ForDomains(n.Module); n.Domain && why != "" {
		f.Fail("domain", "A key domain is not available: %s. Choose another module, or no key domain.", why)
	} else if n.Domain && slot.Label != "" && slot.Domain.ID == "" {
		f.Fail("label", "Slot %s already exists, without a key domain. Choose another label.", n.Label)
	}
	if slot.Label == "" && len(n.Uses) == 0 && c.Member.Slots.UsesObstacle(c.Actor) == "" {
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
