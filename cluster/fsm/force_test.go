package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestLeftBehindByName: a match by name counts as a copy only while older programs compute the audit trail, too.
func TestLeftBehindByName(t *testing.T) {
	named := model.Inventory{}.WithKeys(map[string]model.Held{"a": {Fingerprint: "a", Traits: "k6"}})
	for protocol, want := range map[int]int{lastOf(earlier.NamesCountAsCopies): 0, lastOf(earlier.NamesCountAsCopies) + 1: 1} {
		s := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: protocol}, "node2": {Protocol: protocol}},
			Keys: map[string]map[string]model.Inventory{"ca": {"node1": named, "node2": named}}}
		if got := s.RecordsOfLeaving([]string{"node2"})[0].Alone; got != want {
			t.Errorf("protocol %d: %d keys are lost, want %d", protocol, got, want)
		}
	}
}
