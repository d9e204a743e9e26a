package keylist

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

func TestApart(t *testing.T) {
	s := new(situation.Situation)
	keys := []struct{ slot, label, id, want string }{
		{"ca", "root", "01", "ID 01"}, {"ca", "root", "0123456789abcdef01", "ID 0123456789abcdef…"}, {"web", "root", "01", ""},
		{"ca", "twin", "02", "fingerprint fp"}, {"ca", "twin", "02", "fingerprint fp"}, {"ca", "", "03", ""}, {"ca", "", "04", ""},
	}
	for _, k := range keys {
		s.Coverage = append(s.Coverage, coverage.KeyCoverage{Slot: k.slot, Key: coverage.KeyName{Label: k.label, ID: k.id, Fingerprint: "fp"}})
	}

	for i, k := range keys { // the other key may be on another page
		shown := &s.Coverage[i]
		if got := Apart(s, []Key{{KeyCoverage: shown}})[shown]; got != k.want {
			t.Errorf("%+v: %q", k, got)
		}
	}
}

func TestAcceptedGaps(t *testing.T) {
	s := new(situation.Situation)
	nodes := map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.Missing}
	s.Coverage = []coverage.KeyCoverage{{Slot: "ca", Nodes: nodes, Accepted: new(model.Acceptance)}, {Slot: "ca", Nodes: nodes}}
	for f, want := range map[situation.KeyFilter]int{
		{}: 0, {Show: situation.ShowGaps}: 1, {Show: situation.ShowGaps, Node: "node2"}: 1,
		{Show: situation.ShowGaps, Node: "node1"}: 0, {Show: situation.ShowGaps, Slot: "web"}: 0,
	} {
		if got := AcceptedGaps(s, f); got != want {
			t.Errorf("%+v: %d", f, got)
		}
	}
}
