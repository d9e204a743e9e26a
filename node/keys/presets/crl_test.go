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
	kept := manual
	kept.Kept = true

	for name, c := range map[string]struct {
		issuer  string
		seat    model.Seat
		offline bool
		days    int
		says    string
	}{
		"root":            {"own", generated, false, 365, "for a root"},
		"issuing CA":      {"root", generated, false, 7, "below a root"},
		"manual":          {"root", manual, false, 365, "kept closed"},
		"kept code":       {"root", kept, false, 7, "below a root"},
		"offline machine": {"root", generated, true, 365, "kept closed"},
	} {
		held := model.Held{Fingerprint: "key", Summaries: model.ListOf(model.CertificateSummary{Issuer: c.issuer, CAName: "own"})}
		s := &state.State{
			Slots: map[string]model.Slot{"CA": {Label: "CA", Seats: map[string]model.Seat{"node1": c.seat}}},
			Keys:  map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": held})}},
		}
		s.Settings.Offline = c.offline

		p := ProposeCRL(s, model.CRL{Slot: "CA", Key: "key"})
		if p.Days != c.days || p.Automatic != (c.days == 7) || !strings.Contains(p.Reason, c.says) {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
