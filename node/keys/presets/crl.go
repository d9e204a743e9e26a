package presets

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The default validities of CRLs, in days. The CA/Browser Forum allows 12 months for a CA that certifies only CAs. Others must sign a CRL
// every 7 days.
const (
	rootCRLDays    = 365
	issuingCRLDays = 7
)

// A CRLProposal has the settings that the revocation lists of a CA get, unless a person gives others.
type CRLProposal struct {
	Days      int    `json:"days"`                // for which a list is valid
	Automatic bool   `json:"automatic,omitempty"` // nodes renew the CRL
	Reason    string `json:"reason"`              // as text
}

// ProposeCRL returns the default settings for the CA of a list. It needs no token.
func ProposeCRL(s *state.State, l model.CRL) CRLProposal {
	ca := s.CACertificate(l)
	selfSigned := ca.Issuer == ca.CAName // also if no certificate is known
	if selfSigned && Of(s.Slots[l.Slot]) != OnlineCA {
		return CRLProposal{Days: rootCRLDays, Reason: "Auditors expect at most 365 days for a root, and 10 for a CA that certifies servers."}
	}

	unattended := opensUnattended(s, l)
	keptClosed := !unattended && (Of(s.Slots[l.Slot]) == RootCA || certifiesOnlyCAs(s, l))
	if keptClosed || s.Settings.Offline {
		return CRLProposal{Days: rootCRLDays, Reason: "This CA seems to be kept closed like a root, so the nodes could not renew a short CRL. " +
			"If it certifies servers, auditors expect at most 10 days."}
	}

	place := "This CA is below a root."
	if selfSigned {
		place = "This CA is in the slot of an online CA."
	}

	p := CRLProposal{Days: issuingCRLDays, Automatic: true,
		Reason: place + " Programs may keep a CRL until it expires, so a short one tells them of revocations sooner."}
	if !unattended {
		p.Reason += " People activate its slot: if that stays closed for more than 3 days, a CRL of 7 days can expire."
	}
	return p
}

// KeepsRootSettings reports whether the lists of an online CA last as long as those of a root, although nobody has chosen that.
func KeepsRootSettings(s *state.State, l model.CRL) bool {
	if l.DaysChosen || l.Settings.Days != rootCRLDays || s.Protocol() < model.ProtocolCRLDefaults {
		return false
	}
	return ProposeCRL(s, l).Days < l.Settings.Days
}

// opensUnattended reports whether a node that has the key of a list activates its slot after a restart.
func opensUnattended(s *state.State, l model.CRL) bool {
	for node, seat := range s.Slots[l.Slot].Seats {
		has := s.Keys[l.Slot][node].List().Has(l.Key)
		if has && (seat.Mode == model.Generated || seat.Kept) && seat.ClosedBy == "" {
			return true
		}
	}
	return false
}

// certifiesOnlyCAs reports whether the key of a list has signed certificates, and all of them are those of CAs.
func certifiesOnlyCAs(s *state.State, l model.CRL) bool {
	signed := func(ca bool) bool {
		return slices.ContainsFunc(s.Issued, func(c model.IssuedCertificate) bool { return c.Slot == l.Slot && c.Key == l.Key && c.CA == ca })
	}
	return signed(true) && !signed(false)
}
