package presets

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestProposeCRL(t *testing.T) {
	generated := fsm.Seat{Mode: fsm.Generated}
	manual := fsm.Seat{Mode: fsm.Manual}
	all := fsm.Partition{}
	root, _ := Named(RootCA)
	ca := fsm.IssuedCertificate{Slot: "CA", Key: "key", CA: true}
	server := fsm.IssuedCertificate{Slot: "CA", Key: "key"}

	for name, c := range map[string]struct {
		issuer string
		seat   fsm.Seat
		uses   fsm.Partition
		issued []fsm.IssuedCertificate
		days   int
		says   string
	}{
		"root":             {"own", generated, all, nil, 365, "for a root"},
		"issuing CA":       {"root", generated, all, nil, 7, "below a root"},
		"manual":           {"root", manual, all, []fsm.IssuedCertificate{ca, server}, 7, "People activate its slot"},
		"policy CA":        {"root", manual, all, []fsm.IssuedCertificate{ca}, 365, "kept closed"},
		"online policy CA": {"root", generated, all, []fsm.IssuedCertificate{ca}, 7, "below a root"},
		"slot of a root":   {"root", manual, fsm.Partition{Uses: root.Uses, Version: 1}, nil, 365, "kept closed"},
	} {
		held := fsm.Held{Fingerprint: "key", Summaries: fsm.ListOf(fsm.CertificateSummary{Issuer: c.issuer, CAName: "own"})}
		s := &fsm.State{
			Slots:  map[string]fsm.Slot{"CA": {Label: "CA", Seats: map[string]fsm.Seat{"node1": c.seat}, Partition: c.uses}},
			Keys:   map[string]map[string]fsm.Inventory{"CA": {"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"key": held})}},
			Issued: c.issued,
		}

		p := ProposeCRL(s, fsm.CRL{Slot: "CA", Key: "key"})
		if p.Days != c.days || p.Automatic != (c.days == 7) || !strings.Contains(p.Reason, c.says) {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
