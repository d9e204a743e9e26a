package presets

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestProposeCRL(t *testing.T) {
	generated := model.Seat{Mode: model.Generated}
	manual := model.Seat{Mode: model.Manual}
	all := model.SlotSettings{}
	root, _ := Named(RootCA)
	online, _ := Named(OnlineCA)
	ca := model.IssuedCertificate{Slot: "CA", Key: "key", CA: true}
	server := model.IssuedCertificate{Slot: "CA", Key: "key"}

	for name, c := range map[string]struct {
		issuer string
		seat   model.Seat
		uses   model.SlotSettings
		issued []model.IssuedCertificate
		days   int
		says   string
	}{
		"root":             {"own", generated, all, nil, 365, "for a root"},
		"online root":      {"own", generated, model.SlotSettings{Uses: online.Uses, Version: 1}, nil, 7, "an online CA"},
		"issuing CA":       {"root", generated, all, nil, 7, "below a root"},
		"manual":           {"root", manual, all, []model.IssuedCertificate{ca, server}, 7, "People activate its slot"},
		"policy CA":        {"root", manual, all, []model.IssuedCertificate{ca}, 365, "kept closed"},
		"online policy CA": {"root", generated, all, []model.IssuedCertificate{ca}, 7, "below a root"},
		"slot of a root":   {"root", manual, model.SlotSettings{Uses: root.Uses, Version: 1}, nil, 365, "kept closed"},
	} {
		held := model.Held{Fingerprint: "key", Summaries: model.ListOf(model.CertificateSummary{Issuer: c.issuer, CAName: "own"})}
		s := &state.State{
			Slots:  map[string]model.Slot{"CA": {Label: "CA", Seats: map[string]model.Seat{"node1": c.seat}, Settings: c.uses}},
			Keys:   map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": held})}},
			Issued: c.issued,
		}

		p := ProposeCRL(s, model.CRL{Slot: "CA", Key: "key"})
		if p.Days != c.days || p.Automatic != (c.days == 7) || !strings.Contains(p.Reason, c.says) {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
