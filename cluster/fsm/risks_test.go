package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
)

var testRisk = commands.Risk{Item: "hardware", Slot: "payments"}

func acceptsRisk(facts ...string) *commands.AcceptRisk {
	return &commands.AcceptRisk{Risk: testRisk, Facts: facts, Finding: "It has software tokens.", Reason: "a pilot"}
}

// risksAll sets all fields of an accepted risk.
func risksAll(s *state.State) {
	s.Risks = map[string]model.AcceptedRisk{
		testRisk.Name(): {Item: "hardware", Slot: "payments", Facts: []string{"a"}, Time: epoch, By: "account/anna", Reason: "a pilot"},
	}
}

func TestAcceptedRisks(t *testing.T) {
	accepted := play(t, listed(t), step{"node1", console, acceptsRisk("a", "b")})
	if a := accepted.Risks[testRisk.Name()]; a.By != console.String() || a.Reason != "a pilot" {
		t.Errorf("the acceptance is %+v", a)
	}
	if e := accepted.Audit[len(accepted.Audit)-1]; e.Object != "slot/payments" || !strings.Contains(e.Detail, "a pilot") {
		t.Errorf("its audit entry is %+v", e)
	}
	if shown := views.Hiding(accepted, []string{"payments"}).Risks; len(shown) > 0 {
		t.Errorf("a view without the slot has %+v", shown)
	}

	s := play(t, accepted, step{"node1", daemon1, &commands.LapseRisk{Risk: testRisk, Facts: []string{"a"}}})
	if facts := s.Risks[testRisk.Name()].Facts; !slices.Equal(facts, []string{"b"}) {
		t.Errorf("after one fact has ended: %q", facts)
	}
	if s = play(t, s, step{"node1", daemon1, &commands.LapseRisk{Risk: testRisk, Facts: []string{"b"}}}); s.Risks != nil {
		t.Errorf("after all facts have ended: %+v", s.Risks)
	}

	withdraws := step{"node1", console, &commands.WithdrawRisk{Risk: testRisk}}
	wantReason(t, "withdrawing twice", play(t, accepted, withdraws), withdraws, "risk-not-accepted hardware")
}

func TestMalformedAcceptances(t *testing.T) {
	for name, change := range map[string]func(*commands.AcceptRisk){
		"no reason":     func(c *commands.AcceptRisk) { c.Reason = " " },
		"a long reason": func(c *commands.AcceptRisk) { c.Reason = strings.Repeat("x", model.MaxReason+1) },
		"no facts":      func(c *commands.AcceptRisk) { c.Facts = nil },
		"no item":       func(c *commands.AcceptRisk) { c.Risk.Item = "" },
	} {
		c := acceptsRisk("a")
		change(c)
		if c.Validate() == nil {
			t.Errorf("%s is valid", name)
		}
	}
}
