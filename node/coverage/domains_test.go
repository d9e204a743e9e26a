package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestProtectionWords(t *testing.T) {
	open := model.Held{Class: model.PrivateKey, Sensitive: true, Extractable: true}
	stuck := open
	sealed := open
	fixed := open
	stuck.Obstacle = ObstacleType
	sealed.Extractable = false
	sealed.Protected = true

	sealed.Born = true
	fixed.Extractable = false
	for name, c := range map[string]struct {
		one, other model.Held
		want       string // empty: the page has no line on the domain
	}{
		"exposed":               {open, open, "can take a copy"},
		"no HSM wraps it":       {stuck, stuck, "does not wrap this key"},
		"only one HSM wraps it": {open, stuck, "can take a copy"},
		"sealed":                {sealed, sealed, "Protected since its creation"},
		"never extractable":     {fixed, fixed, ""},
	} {
		s := &state.State{Slots: map[string]model.Slot{"vault": {Domain: model.Domain{ID: "01"}}},
			Keys: map[string]map[string]model.Inventory{"vault": {
				"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": c.one}), "node2": model.Inventory{}.WithKeys(map[string]model.Held{"key": c.other})}}}
		if p := ProtectionOf(s, "vault", "key"); (p == nil) != (c.want == "") || (p != nil && !strings.Contains(p.Words(), c.want)) {
			t.Errorf("%s: %+v, want %q", name, p, c.want)
		}
	}
}
