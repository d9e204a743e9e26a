package webconf

import (
	"maps"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/presets"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// This file has what follows from what a slot is for: the values of its form, and the steps after it.

// propose fills in a new form from its preset, and returns the notes on that.
func (c *call) propose(f *form, n slots.NewSlot) ([]string, error) {
	p, err := c.m.ProposeSlot(c.Request().Context(), c.actor, f.text("for"), n)
	f.filledFrom(&form{Values: url.Values{"mode": {p.Mode}, "sync": {p.Sync}, "use": p.Uses}})
	if p.Domain {
		f.Values.Set("domain", "yes")
	}
	return p.Notes, err
}

// Presets returns what a slot can be for.
func (slotFormView) Presets() []presets.Preset { return presets.All() }

// PathFor returns the address of the same form for another preset.
func (slotFormView) PathFor(f *form, preset string) string {
	query := url.Values{"for": {preset}}
	for _, g := range f.Given("label", "module", "serial") {
		query.Set(g.Name, g.Value)
	}
	return "/new-slot?" + query.Encode()
}

// UseList names the purposes that the form selects.
func (slotFormView) UseList(f *form) string {
	return useList(cluster.Partition{Version: 1, Uses: f.Values["use"]})
}

// unusedTokens returns links to the forms that take over the tokens which are in no slot.
func (c *call) unusedTokens(preset string) (links []crumb) {
	for _, h := range c.m.HSMs.ListFor(c.Request().Context(), c.actor, false).HSMs {
		for _, t := range h.Tokens {
			if t.Next != nil && t.Next.Do == hsms.TakeToken {
				path := takePath(h.Module, t.Serial, t.Label) + "&for=" + url.QueryEscape(preset)
				links = append(links, crumb{t.Label + " on " + h.Node, c.glance().PageOn(h.Node, path)})
			}
		}
	}
	return links
}

// checkProposed refuses settings that were proposed before the label and the module were chosen, and do not suit those.
func (c *call) checkProposed(f *form, n slots.NewSlot) {
	slot := c.m.State().Labeled(n.Label)
	if _, why := c.m.Modules.ForDomains(n.Module); n.Domain && why != "" {
		f.fail("domain", "A key domain is not available: %s. Choose another module, or no key domain.", why)
	} else if n.Domain && slot.Label != "" && slot.Domain.ID == "" {
		f.fail("label", "Slot %s already exists, without a key domain. Choose another label.", n.Label)
	}
	if slot.Label == "" && len(n.Uses) == 0 && c.m.Slots.UsesObstacle(c.actor) == "" {
		f.fail("use", "Select at least one purpose.")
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

// slotsFor returns the labels of the slots whose purposes are those of a preset.
func slotsFor(s *cluster.State, preset string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Slots)), func(label string) bool { return presets.Of(s.Slots[label]) != preset })
}

// A caGuide leads from an offline root to an issuing CA, on the pages of their certificates.
type caGuide struct {
	Signer string // proposed for the first certificate
	Text   string
	Links  []crumb
}

// guideCA returns the next step for a key. cas are the keys that can sign on this node.
func (c *call) guideCA(st issuing.Status, cas []issuing.CA) (g caGuide) {
	s := c.m.State()
	rootSlots, online := slotsFor(s, presets.OfflineRoot), slotsFor(s, presets.OnlineCA)
	roots := slices.DeleteFunc(slices.Clone(cas), func(ca issuing.CA) bool { return ca.Revoked || !slices.Contains(rootSlots, ca.Slot) })
	issuer := slices.IndexFunc(roots, func(ca issuing.CA) bool { return ca.Fingerprint == st.IssuerKey })
	switch {
	case slices.Contains(rootSlots, st.Slot) && st.SelfSigned && len(online) == 0 && c.may(cluster.MayManageSlots, ""):
		g.Text, g.Links = "An issuing CA signs every day, so that this root can stay closed.", []crumb{{"Create issuing CA", "/new-slot?for=" + presets.OnlineCA}}
	case !slices.Contains(online, st.Slot):
	case len(st.Chain) == 0 && st.Request == nil && st.Next.Use == issuing.ForCA:
		if g.Signer = byOthers; len(roots) == 1 {
			g.Signer = roots[0].Fingerprint
		} else if len(roots) == 0 && len(rootSlots) > 0 {
			g.Text, g.Links = "A root can sign here only while its slot is active on this node.", []crumb{{"Show slots", "/slots"}}
		}
	case issuer >= 0 && s.Slots[roots[issuer].Slot].Seats[st.Node].Mode != cluster.Generated:
		label := roots[issuer].Slot
		g.Text = "Slot " + label + " is still active. Deactivate it once the root is on all its nodes and in a backup."
		if c.glance().WaitingNow(label) > 0 {
			g.Links = []crumb{{"Release keys", "/sync/waiting"}}
		}
		g.Links = append(g.Links, crumb{"Deactivate " + label, paths.Slot(label) + "/deactivate"})
	}
	return g
}
