package fsm

import "testing"

// TestLeftBehindByName: a match by name counts as a copy only while older programs compute the audit trail, too.
func TestLeftBehindByName(t *testing.T) {
	named := Inventory{}.WithKeys(map[string]Held{"a": {Fingerprint: "a", Traits: "k6"}})
	for protocol, want := range map[int]int{lastOf(namesCountAsCopies): 0, lastOf(namesCountAsCopies) + 1: 1} {
		s := &State{Nodes: map[string]Node{"node1": {Protocol: protocol}, "node2": {Protocol: protocol}}, Keys: map[string]map[string]Inventory{"ca": {"node1": named, "node2": named}}}
		if got := s.leaving([]string{"node2"})[0].Alone; got != want {
			t.Errorf("protocol %d: %d keys are lost, want %d", protocol, got, want)
		}
	}
}
