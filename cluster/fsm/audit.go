package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var noteAlerts = map[string]string{
	model.NoteLocked: model.AlertLockout, model.NoteCodeDiffers: model.AlertCodeDiffers, model.NoteAuditDiffers: model.AlertTrail,
	model.NoteSyslogGap: model.AlertGap, model.NoteForged: model.AlertForged, model.NoteDenied: model.AlertDenied,
}

func applyRecordNote(c *commands.RecordNote, s *state.State, m model.Meta) error {
	if c.Actor.Kind == model.ByNode && c.Actor.Name != m.Node {
		return model.Refuse("speaks-for-another", m.Node, c.Actor.Name)
	}
	m.Actor = c.Actor
	if slices.Contains(commands.HSMNotes, c.Act) {
		recordHSMEvent(s, c, m)
		return nil
	}
	trail.Record(s, m, model.Entry{Act: c.Act, Object: c.Object, Result: c.Result, Detail: c.Detail, Alert: noteAlerts[c.Act]})
	return nil
}

// recordHSMEvent writes the entry for a note, unless the log has it already. A node repeats a note until it knows that it has arrived.
// The detail has the time of the event, so two events never have the same note.
func recordHSMEvent(s *state.State, c *commands.RecordNote, m model.Meta) {
	for i := range slices.Backward(s.Audit) {
		if e := &s.Audit[i]; e.Act == c.Act && e.Node == m.Node && e.Object == c.Object && e.Detail == c.Detail {
			return
		}
	}

	e := model.Entry{Act: c.Act, Object: c.Object, Result: c.Result, Detail: c.Detail}
	if c.Act != model.NoteTokenWorks && c.Act != model.NoteModuleWorks {
		e.Alert = model.AlertHSM
	}
	trail.Record(s, m, e)
}

func applyRecordNotices(c *commands.RecordNotices, s *state.State) (err error) {
	s.Notices, err = commands.NoticesAfter(s.Notices, c)
	return err
}
