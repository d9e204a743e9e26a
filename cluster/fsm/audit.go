package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// record appends to the audit trail. The States of one line share the array: see Next. Before there
// is a cluster there is no trail: its first entry is bound to the cluster's id.
func record(s *state.State, m model.Meta, e model.Entry) {
	if s.Cluster.ID == "" {
		return
	}
	if len(s.Audit) == 0 {
		s.AuditBase = model.ChainStart(s.Cluster.ID)
	}
	e.Seq, e.Time, e.Node, e.Actor = state.LastAuditSeq(s)+1, m.Time, m.Node, m.Actor
	e.Scope = rules.RecordedScope(s, e, m)
	e.Word()
	prev := s.AuditBase
	if n := len(s.Audit); n > 0 {
		prev = s.Audit[n-1].Hash
	}
	e.Hash = e.Chained(prev)
	if len(s.Audit) >= model.MaxAudit {
		const gone = model.MaxAudit / 10
		s.AuditBase = s.Audit[gone-1].Hash
		kept := make([]model.Entry, 0, model.MaxAudit+1)
		s.Audit = append(kept, s.Audit[gone:]...)
	}
	s.Audit = append(s.Audit, e)
}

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
	record(s, m, model.Entry{Act: c.Act, Object: c.Object, Result: c.Result, Detail: c.Detail, Alert: noteAlerts[c.Act]})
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
	record(s, m, e)
}

func applyRecordNotices(c *commands.RecordNotices, s *state.State) (err error) {
	s.Notices, err = commands.NoticesAfter(s.Notices, c)
	return err
}
