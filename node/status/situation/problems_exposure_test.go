package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestExposureProblems(t *testing.T) {
	seats := map[string]model.Seat{
		"node1": {Mode: model.Manual, KnownTo: model.ListOf("nginx", "ejbca")},
		"node2": {Mode: model.Generated, Consent: model.ConsentAssumed},
		"node3": {Mode: model.Generated, Consent: model.ConsentGiven},
	}
	v := &Situation{Node: "node1", State: &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: seats}}}}

	if list := v.formerAppProblems(); len(list) != 1 || list[0].Node != "node1" || !strings.Contains(list[0].Remedy, "change-code ca") {
		t.Errorf("former applications: %+v", list)
	}
	if list := v.consentProblems(); len(list) != 1 || list[0].Node != "node2" {
		t.Errorf("software tokens: %+v", list)
	}
}
