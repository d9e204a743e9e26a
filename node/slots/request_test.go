package slots

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/presets"
)

func TestCAKeysGetADomainByDefault(t *testing.T) {
	manual := NewSlot{Mode: model.Manual}
	for name, c := range map[string]struct {
		request Request
		want    bool
	}{
		"root CA":               {Request{For: presets.RootCA}, true},
		"online CA":             {Request{For: presets.OnlineCA}, true},
		"known code":            {Request{NewSlot: manual}, true},
		"known code, CA keys":   {Request{NewSlot: NewSlot{Mode: model.Manual, Uses: []string{model.UseCA}}}, true},
		"known code, no CA key": {Request{NewSlot: NewSlot{Mode: model.Manual, Uses: []string{model.UseOther}}}, false},
		"generated code":        {Request{NewSlot: NewSlot{Mode: model.Generated}}, false},
		"declined":              {Request{NewSlot: manual, WithDomain: new(false)}, false},
		"non-extractable":       {Request{For: presets.RootCA, NonExtractable: true}, false},
		"existing token":        {Request{NewSlot: NewSlot{Serial: "01"}, For: presets.RootCA}, false},
	} {
		if got := c.request.WantsDomain(); got != c.want {
			t.Errorf("%s: a domain: %t, want %t", name, got, c.want)
		}
	}
}

func TestNewSlotIsOnAllNodesByDefault(t *testing.T) {
	s := &state.State{
		Nodes: map[string]model.Node{"node1": {}, "node2": {}},
		Slots: map[string]model.Slot{"begun": {Seats: map[string]model.Seat{"node1": {}}}, "elsewhere": {Seats: map[string]model.Seat{"node2": {}}}},
	}
	all := []string{"node1", "node2"}
	here := []string{"node1"}

	check := func(name string, r Request, want []string) {
		t.Helper()
		_, exists := s.Slots[r.Label]
		if got := r.UsualNodes(s, "node1", !exists); !slices.Equal(got, want) {
			t.Errorf("%s: on %v, want %v", name, got, want)
		}
	}

	check("new", Request{}, all)
	check("repeated", Request{NewSlot: NewSlot{Label: "begun"}}, all)
	check("further token", Request{NewSlot: NewSlot{Label: "elsewhere"}}, here)
	check("existing token", Request{NewSlot: NewSlot{Serial: "01"}}, here)
	check("existing token of a CA", Request{NewSlot: NewSlot{Serial: "01"}, For: presets.OnlineCA}, all)

	s.Settings.Offline = true
	check("offline cluster", Request{}, here)
}
