package keyless

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCheck(t *testing.T) {
	removed := func(f model.RemovedParts) func(*state.State) {
		return func(s *state.State) { s.Removed = map[string]model.Slot{"ca@1": {Label: "ca", Removed: f}} }
	}
	lost := func(k model.LostKey) func(*state.State) {
		return func(s *state.State) {
			s.Backup.After = &model.Restored{Nodes: []string{"node1"}, Slots: map[string]model.LostSlot{"ca": {Keys: map[string]model.LostKey{"fp": k}}}}
		}
	}

	for _, c := range []struct {
		name   string
		change func(*state.State)
		says   string // empty: the node may leave
	}{
		{"new", func(*state.State) {}, ""},
		{"two nodes", func(s *state.State) { s.Nodes["node2"] = model.Node{} }, "other nodes"},
		{"a key", func(s *state.State) {
			s.Keys = map[string]map[string]model.Inventory{"ca": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"fp": {}})}}
		}, `slot "ca" has 1 key`},
		{"escrow", func(s *state.State) { s.Escrow.Keys = map[string]model.Escrowed{"fp": {}} }, "escrow"},
		{"vanished", func(s *state.State) { s.Vanished = map[string]model.Vanished{"fp": {}} }, "vanished"},
		{"awaited", lost(model.LostKey{}), "waits for keys"},
		{"dismissed", lost(model.LostKey{Dismissed: true}), ""},
		{"on a removed token", removed(model.RemovedParts{Keys: map[string]model.RemovedKey{"fp": {}}}), "may still have keys"},
		{"a removed token that was never listed", removed(model.RemovedParts{Tokens: []model.RemovedToken{{}}}), "may still have keys"},
		{"an empty removed token", removed(model.RemovedParts{Tokens: []model.RemovedToken{{Listed: true}}}), ""},
		{"a policy", func(s *state.State) { s.Policies = map[string]model.Policy{"node.remove": {}} }, "policy"},
	} {
		s := &state.State{Nodes: map[string]model.Node{"node1": {}}}
		c.change(s)
		if err := Check(s); (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
