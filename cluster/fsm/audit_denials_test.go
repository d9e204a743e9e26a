package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestDeniedCommandsAreLimited(t *testing.T) {
	s := play(t, new(state.State), append(founding(), person("berta"), person("gerd"), step{"node1", as("berta"), testAPIToken("berta", "ci")})...)
	logs := func(actor model.Actor) bool {
		t.Helper()
		before := len(s.Audit)
		var err error
		s, err = try(t, s, step{"node1", actor, &commands.RemoveNode{Node: "node1"}})
		wantCode(t, err, model.Denied)

		logged := len(s.Audit) > before
		if model.AsError(err).Logged != logged {
			t.Errorf("the refusal has an entry: %v, but says the opposite", logged)
		}
		return logged
	}

	for i := range 3 * state.MaxDenials {
		if got := logs(as("berta")); got != (i < state.MaxDenials) {
			t.Errorf("refusal %d has an entry: %v", i+1, got)
		}
	}
	if logs(viaToken("berta", "ci")) {
		t.Error("an API token has an allowance of its own")
	}
	if !logs(as("gerd")) {
		t.Error("the refusals of berta hide that of gerd")
	}

	s = after(s, state.DenialPeriod)
	if !logs(as("berta")) {
		t.Error("the limit outlasts its period")
	}
}

func TestNoteOfDenial(t *testing.T) {
	note := &commands.RecordNote{Actor: anna, Act: model.NoteDenied, Object: "node/node1", Result: model.Refused, Detail: "GET /people"}
	s := play(t, new(state.State), append(founding(), step{"node1", daemon1, note})...)
	if e := s.Audit[len(s.Audit)-1]; e.Actor != anna || e.Alert != model.AlertDenied {
		t.Errorf("the entry is %+v", e)
	}
	if need := commands.Protocol(note); need != 8 {
		t.Errorf("the note needs protocol %d, but older nodes would hash it without its alert", need)
	}
}
