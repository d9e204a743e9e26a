package presets

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The default validities of CRLs, in days. The CA/Browser Forum allows 12 months for a CA that certifies only CAs. Others must sign a CRL
// every 7 days.
const (
	LongCRLDays  = 365
	shortCRLDays = 7
)

// A CRLProposal has the settings that the revocation lists of a CA get, unless a person gives others.
type CRLProposal struct {
	Days      int    `json:"days"`                // for which a list is valid
	Automatic bool   `json:"automatic,omitempty"` // nodes renew the CRL
	Reason    string `json:"reason"`              // as text
}

// ProposeCRL returns the default settings for the CA of a list. It needs no token.
func ProposeCRL(s *state.State, l model.CRL) CRLProposal {
	if ca := s.CACertificate(l); ca.Issuer == ca.CAName { // also if no certificate is known
		return CRLProposal{Days: LongCRLDays, Reason: "Auditors expect at most 365 days for a root, and 10 for a CA that certifies servers."}
	}

	if s.Settings.Offline || !opensUnattended(s, l) {
		return CRLProposal{Days: LongCRLDays, Reason: "This CA may be kept closed like a root, so the nodes could not renew a short CRL. " +
			"If it certifies servers, auditors expect at most 10 days."}
	}

	return CRLProposal{Days: shortCRLDays, Automatic: true,
		Reason: "This CA is below a root. Programs may keep a CRL until it expires, so a short one tells them of revocations sooner."}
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
