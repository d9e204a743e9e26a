package rehearse

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

func realCluster() *state.State {
	ca := model.Slot{Label: "ca", Seats: map[string]model.Seat{"node1": {Serial: "seat"}, "node2": {Serial: "0000"}, "node3": {Serial: "label:ca"}}}
	ca.Removed.Tokens = []model.RemovedToken{{Node: "node1", Serial: "former"}, {Node: "node2"}}
	return &state.State{Slots: map[string]model.Slot{"ca": ca}, Nodes: map[string]model.Node{
		"node1": {Serial: "admin", PeerAddress: "192.0.2.1:7443"},
		"node2": {Serial: "admin2", PeerAddress: "127.0.0.1:7443"},
	}}
}

func TestRealTokensAreRefused(t *testing.T) {
	for _, c := range []struct {
		name, number, label string
		networked, refused  bool
	}{
		{"an admin token", "admin", "keyferry-admin", false, true},
		{"the token of a slot, with another label", "seat", "other", false, true},
		{"a token that has left its slot", "former", "ca", false, true},
		{"a token without a serial number, by its label", "", "ca", false, true},
		{"zeros in a network HSM", "0000", "ca", true, true},
		{"zeros in a local token", "0000", "ca", false, false},
		{"another token with the label of a slot", "spare", "ca", true, false},
		{"another token without a serial number", "", "other", true, false},
	} {
		shown := []hsm.TokenInfo{{Initialized: true, Number: c.number, Label: c.label}}
		if err := RealOf(realCluster()).CheckTokens("hsm", c.networked, shown); (err != nil) != c.refused {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// The addresses are literals, so nothing is looked up or contacted.
func TestAddressOfARealNodeMustLeadHere(t *testing.T) {
	for address, refused := range map[string]bool{"192.0.2.1:7443": true, "192.0.2.9:7443": false, "127.0.0.1:7443": false} {
		if err := RealOf(realCluster()).CheckAddress(t.Context(), "node1", address); (err != nil) != refused {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestErasureNamesOnlyTheRehearsalsTokens(t *testing.T) {
	s := realCluster()
	original := RealOf(s)
	ca := s.Slots["ca"]
	ca.Seats = map[string]model.Seat{"node1": {Module: "soft", Serial: "new"}, "node2": {Module: "soft", Serial: "elsewhere"}}
	ca.Removed.Tokens = append(ca.Removed.Tokens, model.RemovedToken{Node: "node1", Module: "luna", Serial: "removed"})
	s.Slots["ca"] = ca

	e := Erase("node1", "/var/lib/key ferry", original.TokensOn(s, "node1"), map[string]string{"soft": "/etc/soft.conf"})
	want := []string{"keyferry status | grep -q '^Rehearsal' &&", "systemctl disable --now keyferry &&",
		"SOFTHSM2_CONF=/etc/soft.conf softhsm2-util --delete-token --serial new &&", "rm -rf '/var/lib/key ferry'"}
	if !slices.Equal(e.Commands, want) || !slices.Equal(e.Tokens, []Token{{Slot: "ca", Module: "luna", Serial: "removed"}}) {
		t.Errorf("got %q", e)
	}
}
