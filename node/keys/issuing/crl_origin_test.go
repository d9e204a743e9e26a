package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestWhereACABegan(t *testing.T) {
	removed := func(act string, slots ...string) func(*state.State) {
		return func(s *state.State) {
			s.Audit = append(s.Audit, model.Entry{Act: act, Result: model.Done, Scope: model.Scope{Scoped: true, Slots: model.ListOf(slots...)}})
		}
	}

	for name, c := range map[string]struct {
		change func(*state.State)
		here   bool
	}{
		"created":                 {func(*state.State) {}, true},
		"a client of other slots": {func(s *state.State) { s.Clients = map[string]model.Client{"c": {Slot: "web"}} }, true},
		"imported":                {func(s *state.State) { s.Audit[0].Act = commands.ActKeyImport }, false},
		"created by a program":    {func(s *state.State) { s.Audit[0].Actor.Kind = model.ByClient }, false},
		"a client":                {func(s *state.State) { s.Clients = map[string]model.Client{"c": {Slot: "CA"}} }, false},
		"an application":          {func(s *state.State) { s.Apps = map[string]model.App{"a": {Slots: []string{"CA"}}} }, false},
		"a former client":         {removed("signing.revoke", "CA"), false},
		"a former client of web":  {removed("signing.revoke", "web"), true},
		"a former application":    {removed("app.remove"), false},
		"exported":                {func(s *state.State) { s.Exported = map[string]model.Exported{"e": {Key: "key"}} }, false},
	} {
		s := &state.State{
			Nodes: map[string]model.Node{"node1": {Protocol: model.MinProtocol}},
			Audit: []model.Entry{{Act: commands.ActKeyCreate, Result: model.Done, Detail: acts.KeyCreated("key")}},
			Slots: map[string]model.Slot{"CA": {Label: "CA", Seats: map[string]model.Seat{"node1": {}}}},
			Keys:  map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": {Fingerprint: "key"}})}},
		}
		c.change(s)

		err := checkFirstList(s, model.CRL{Slot: "CA", Key: "key"})
		if beganHere(s, "key") != c.here || (err == nil) != c.here {
			t.Errorf("%s: began here: %t; its first list during an upgrade: %v", name, beganHere(s, "key"), err)
		}
	}
}
