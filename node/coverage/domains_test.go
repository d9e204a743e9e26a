package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestProtectionWords(t *testing.T) {
	open := fsm.Held{Class: fsm.PrivateKey, Sensitive: true, Extractable: true}
	stuck := open
	sealed := open
	fixed := open
	stuck.Obstacle = ObstacleType
	sealed.Extractable = false
	sealed.Protected = true

	sealed.Born = true
	fixed.Extractable = false
	for name, c := range map[string]struct {
		one, other fsm.Held
		want       string // empty: the page has no line on the domain
	}{
		"exposed":               {open, open, "can take a copy"},
		"no HSM wraps it":       {stuck, stuck, "does not wrap this key"},
		"only one HSM wraps it": {open, stuck, "can take a copy"},
		"sealed":                {sealed, sealed, "Protected since its creation"},
		"never extractable":     {fixed, fixed, ""},
	} {
		s := &fsm.State{Slots: map[string]fsm.Slot{"vault": {Domain: fsm.Domain{ID: "01"}}},
			Keys: map[string]map[string]fsm.Inventory{"vault": {
				"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"key": c.one}), "node2": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"key": c.other})}}}
		if p := ProtectionOf(s, "vault", "key"); (p == nil) != (c.want == "") || (p != nil && !strings.Contains(p.Words(), c.want)) {
			t.Errorf("%s: %+v, want %q", name, p, c.want)
		}
	}
}
