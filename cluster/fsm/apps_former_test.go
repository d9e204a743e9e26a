package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestRemovedApplicationKnowsTheCodeUntilItIsReplaced(t *testing.T) {
	removes := step{"node1", anna, &commands.RemoveApp{Name: "ca"}}
	if s := play(t, clientsBase(t), putsApp(model.DeliverNone), removes); len(s.FormerApps("payments")) > 0 {
		t.Error("an application that got no code knows one")
	}

	s := play(t, clientsBase(t), putsMode(model.Generated), putsApp(model.DeliverFile), removes)
	want := []state.FormerApp{{Name: "ca", Slot: "payments", Node: "node1", Generated: true}}
	if got := s.FormerApps("payments"); !slices.Equal(got, want) || !s.Slots["payments"].Seats["node1"].AwaitsNewCode() {
		t.Errorf("after the removal: %+v", got)
	}
	if !slices.ContainsFunc(s.KeyAccess("key-1", epoch), func(g access.Grant) bool { return g.Way == access.FormerApp && g.Name == "ca" }) {
		t.Error("the application is not among those who can use the key")
	}

	facts := model.CodeFacts{CodeSince: s.Slots["payments"].DeliveryEnded.Add(time.Second)}
	s = play(t, s, step{"node1", daemon1, &commands.ReportSeat{Slot: "payments", State: model.Active, CodeFacts: facts}})
	if got := s.FormerApps("payments"); len(got) > 0 {
		t.Errorf("after a new code: %+v", got)
	}
}
