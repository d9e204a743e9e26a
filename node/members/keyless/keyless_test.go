package keyless

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestCheck(t *testing.T) {
	removed := func(f fsm.Former) func(*fsm.State) {
		return func(s *fsm.State) { s.Removed = map[string]fsm.Slot{"ca@1": {Label: "ca", Former: f}} }
	}
	lost := func(k fsm.LostKey) func(*fsm.State) {
		return func(s *fsm.State) {
			s.Backup.After = &fsm.Restored{Nodes: []string{"node1"}, Slots: map[string]fsm.LostSlot{"ca": {Keys: map[string]fsm.LostKey{"fp": k}}}}
		}
	}

	for _, c := range []struct {
		name   string
		change func(*fsm.State)
		says   string // empty: the node may leave
	}{
		{"new", func(*fsm.State) {}, ""},
		{"two nodes", func(s *fsm.State) { s.Nodes["node2"] = fsm.Node{} }, "other nodes"},
		{"a key", func(s *fsm.State) {
			s.Keys = map[string]map[string]fsm.Inventory{"ca": {"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"fp": {}})}}
		}, `slot "ca" has 1 key`},
		{"escrow", func(s *fsm.State) { s.Escrow.Keys = map[string]fsm.Escrowed{"fp": {}} }, "escrow"},
		{"vanished", func(s *fsm.State) { s.Vanished = map[string]fsm.Vanished{"fp": {}} }, "vanished"},
		{"awaited", lost(fsm.LostKey{}), "waits for keys"},
		{"dismissed", lost(fsm.LostKey{Dismissed: true}), ""},
		{"on a removed token", removed(fsm.Former{Keys: map[string]fsm.FormerKey{"fp": {}}}), "may still have keys"},
		{"a removed token that was never listed", removed(fsm.Former{Tokens: []fsm.FormerToken{{}}}), "may still have keys"},
		{"an empty removed token", removed(fsm.Former{Tokens: []fsm.FormerToken{{Listed: true}}}), ""},
		{"a policy", func(s *fsm.State) { s.Policies = map[string]fsm.Policy{"node.remove": {}} }, "policy"},
	} {
		s := &fsm.State{Nodes: map[string]fsm.Node{"node1": {}}}
		c.change(s)
		if err := Check(s); (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
