package situation

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/audit"
)

func TestHSMEventOfIsolatedSlotStaysHidden(t *testing.T) {
	now := time.Now()
	event := model.Entry{Seq: 1, Time: now, Act: model.NoteTokenGone, Object: "slot/team", Result: model.Failed, Alert: model.AlertHSM,
		Scope: model.Scope{Scoped: true, Slots: model.ListOf("team")}}
	state := &state.State{Slots: map[string]model.Slot{"team": {Label: "team", Isolated: true}}, Audit: []model.Entry{event}}
	view := new(views.Cache).For(state, model.Actor{Kind: model.ByAccount, Name: "outsider"})

	v := &Situation{Now: now, State: view, Audit: audit.AuditStatus{Alerts: 1}}
	if list := v.AuditProblems(); len(list) > 0 {
		t.Errorf("the problems are %+v", list)
	}
}
