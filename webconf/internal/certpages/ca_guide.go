package certpages

import (
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// A CAGuide leads from a root CA to an issuing CA, on the pages of their certificates.
type CAGuide struct {
	Signer string // proposed for the first certificate
	Text   string
	Links  []base.Crumb
}

// guideCA returns the next step for the key of st. cas are the keys that can sign on this node. Whether a key is a root or an issuing CA is
// derived from the preset that its slot matches.
func guideCA(c *base.Call, st issuing.Status, cas []issuing.CA) (g CAGuide) {
	s := c.Member.State()
	rootSlots := slotpages.SlotsFor(s, presets.RootCA)
	online := slotpages.SlotsFor(s, presets.OnlineCA)

	roots := slices.DeleteFunc(slices.Clone(cas), func(ca issuing.CA) bool { return ca.Revoked || !slices.Contains(rootSlots, ca.Slot) })
	issuer := slices.IndexFunc(roots, func(ca issuing.CA) bool { return ca.Fingerprint == st.IssuerKey })
	switch {
	case s.Settings.Offline: // its issuing CAs are in other clusters
	// The key is a finished root, and there is no slot for an issuing CA yet.
	case slices.Contains(rootSlots, st.Slot) && st.SelfSigned && st.HasRealCertificate() && len(online) == 0 && c.May(model.MayManageSlots, ""):
		g.Text = "An issuing CA signs every day, so that this root can stay closed."
		g.Links = []base.Crumb{{Text: "Create issuing CA", Path: "/new-slot?for=" + presets.OnlineCA}}
	case !slices.Contains(online, st.Slot): // the remaining steps are for issuing CAs only
	// The key may be for a CA, and has neither a certificate nor a request: propose the root as its signer, if exactly one can sign here.
	case !st.HasRealCertificate() && st.Request == nil && (st.Next.Use == issuing.ForCA || st.Next.Use == ""):
		g.Signer = byOthers
		if len(roots) == 1 {
			g.Signer = roots[0].Fingerprint
		} else if len(roots) == 0 && len(rootSlots) > 0 {
			g.Text = "A root can sign here only while its slot is active on this node."
			g.Links = []base.Crumb{{Text: "Show slots", Path: "/slots"}}
		}
	// A root has certified the key, and is still active in a slot that people open: remind the user to close it.
	case issuer >= 0 && s.Slots[roots[issuer].Slot].Seats[st.Node].Mode != model.Generated:
		label := roots[issuer].Slot
		g.Text = "Slot " + label + " is still active. Deactivate it once the root is on all its nodes and in a backup."
		if c.Glance().WaitingNow(label) > 0 {
			back := url.QueryEscape(paths.Certificate(st.Slot, st.Fingerprint))
			g.Links = []base.Crumb{{Text: "Release keys", Path: paths.Waiting + "?back=" + back}}
		}
		g.Links = append(g.Links, base.Crumb{Text: "Deactivate " + label, Path: paths.Slot(label) + "/deactivate"})
	}

	return g
}
