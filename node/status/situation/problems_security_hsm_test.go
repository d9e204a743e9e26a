package situation

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/audit"
)

func TestHSMEventOfIsolatedSlotStaysHidden(t *testing.T) {
	now := time.Now()
	event := fsm.Entry{Seq: 1, Time: now, Act: fsm.NoteTokenGone, Object: "slot/team", Result: fsm.Failed, Alert: fsm.AlertHSM,
		Scope: fsm.Scope{Scoped: true, Slots: fsm.ListOf("team")}}
	state := &fsm.State{Slots: map[string]fsm.Slot{"team": {Label: "team", Isolated: true}}, Audit: []fsm.Entry{event}}
	view := new(fsm.Views).For(state, fsm.Actor{Kind: fsm.ByAccount, Name: "outsider"})

	v := &Situation{Now: now, State: view, Audit: audit.AuditStatus{Alerts: 1}}
	if list := v.AuditProblems(); len(list) > 0 {
		t.Errorf("the problems are %+v", list)
	}
}
