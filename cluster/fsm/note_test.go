package fsm

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A note names the person, not the node that tells of them.
func TestRecordNote(t *testing.T) {
	s := play(t, new(state.State), history()...)
	for _, actor := range []model.Actor{anna, {Kind: model.ByAccount, Name: "removed"}, console, daemon2} {
		next := play(t, s, step{"node2", daemon2,
			&commands.RecordNote{Actor: actor, Act: model.NoteLoginRefused, Object: "account/anna", Result: model.Refused, Detail: "wrong password"}})
		e := next.Audit[len(next.Audit)-1]
		if len(next.Audit) != len(s.Audit)+1 || e.Actor != actor || e.Node != "node2" || e.Act != model.NoteLoginRefused || e.Result != model.Refused ||
			e.Detail != "wrong password" {
			t.Errorf("note about %s: %+v", actor, e)
		}
	}
}

func TestNotesAreBounded(t *testing.T) {
	good := commands.RecordNote{Actor: anna, Act: model.NoteLogin, Object: "account/anna", Result: model.Done}
	for name, change := range map[string]func(*commands.RecordNote){
		"an act of another kind": func(n *commands.RecordNote) { n.Act = "seat.put" },
		"no act":                 func(n *commands.RecordNote) { n.Act = "" },
		"no actor":               func(n *commands.RecordNote) { n.Actor = model.Actor{} },
		"no object":              func(n *commands.RecordNote) { n.Object = "" },
		"a beginning":            func(n *commands.RecordNote) { n.Result = model.Started },
		"a long object":          func(n *commands.RecordNote) { n.Object = strings.Repeat("x", model.MaxText+1) },
		"a long detail":          func(n *commands.RecordNote) { n.Detail = strings.Repeat("x", model.MaxText+1) },
		"a line break":           func(n *commands.RecordNote) { n.Detail = "a\nb" },
		"not UTF-8":              func(n *commands.RecordNote) { n.Detail = "a\xff" },
	} {
		t.Run(name, func(t *testing.T) {
			if err := good.Validate(); err != nil {
				t.Fatal(err)
			}
			bad := good
			change(&bad)
			wantCode(t, bad.Validate(), model.Invalid)
		})
	}
}

// What was done is recorded, whatever became of its actor meanwhile.
func TestRecordAct(t *testing.T) {
	base := play(t, new(state.State), history()...)
	otto := model.Actor{Kind: model.ByAccount, Name: "otto"} // disabled
	begin := commands.BeginAct{ID: "act-7", Act: "slot.activate", Object: "slot/payments", Slot: "payments", Permission: model.MayActivate}
	covered := play(t, base)
	covered.Policies = cow.With(covered.Policies, "slot.activate", model.Policy{Act: "slot.activate", Needs: 1, Role: model.Auditor})
	for name, c := range map[string]struct {
		s     *state.State
		actor model.Actor
		alert string
	}{
		"as ever":          {base, anna, ""},
		"disabled":         {base, otto, model.AlertDenied},
		"gone":             {base, model.Actor{Kind: model.ByAccount, Name: "removed"}, model.AlertDenied},
		"under a policy":   {covered, anna, ""},
		"at a console":     {base, console, ""},
		"by a daemon, bad": {base, daemon2, model.AlertDenied}, // nodes do not open slots with MayActivate
	} {
		s := play(t, c.s, step{"node2", daemon2, &commands.RecordAct{Actor: c.actor, Begin: &begin}})
		e := s.Audit[len(s.Audit)-1]
		if e.Actor != c.actor || e.Node != "node2" || e.Act != begin.Act || e.Result != model.Started || e.ActID != begin.ID || e.Alert != c.alert {
			t.Errorf("%s: %+v", name, e)
		}
		_, err := try(t, s, step{"node2", daemon2, &commands.RecordAct{Actor: c.actor, Begin: &begin}}) // sent again
		wantCode(t, err, model.Conflict)
		_, err = try(t, s, step{"node1", daemon1, &commands.RecordAct{Actor: c.actor, End: &commands.EndAct{ID: begin.ID, Result: model.Done}}})
		wantCode(t, err, model.Denied)
		s = play(t, s, step{"node2", daemon2, &commands.RecordAct{Actor: c.actor, End: &commands.EndAct{ID: begin.ID, Result: model.Done}}})
		if e := s.Audit[len(s.Audit)-1]; e.Actor != c.actor || e.Result != model.Done || e.ActID != begin.ID || e.Alert != "" ||
			len(s.Approvals) != len(c.s.Approvals) {
			t.Errorf("%s, ended: %+v", name, e)
		}
		_, err = try(t, s, step{"node2", daemon2, &commands.RecordAct{Actor: c.actor, End: &commands.EndAct{ID: begin.ID, Result: model.Done}}})
		wantCode(t, err, model.NotFound)
	}
	_, err := try(t, base, step{"node2", daemon2, &commands.RecordAct{Actor: daemon1, Begin: &begin}})
	wantCode(t, err, model.Denied)
	for name, bad := range map[string]*commands.RecordAct{
		"nothing": {Actor: anna}, "no actor": {Begin: &begin}, "both": {Actor: anna, Begin: &begin, End: &commands.EndAct{ID: "a", Result: model.Done}},
		"bad begin": {Actor: anna, Begin: &commands.BeginAct{}}, "bad end": {Actor: anna, End: &commands.EndAct{ID: "a", Result: model.Started}},
	} {
		if err := bad.Validate(); model.AsError(err).Code != model.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
