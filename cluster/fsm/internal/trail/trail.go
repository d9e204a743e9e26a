// Package trail writes the audit entries of the state machine. cluster/fsm/AUDIT.md has their format.
package trail

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// Record appends to the audit trail. The States of one line share the array: see fsm.Next. Before there
// is a cluster there is no trail: its first entry is bound to the cluster's id.
func Record(s *state.State, m model.Meta, e model.Entry) {
	if s.Cluster.ID == "" {
		return
	}
	if len(s.Audit) == 0 {
		s.AuditBase = model.ChainStart(s.Cluster.ID)
	}
	e.Seq, e.Time, e.Node, e.Actor = state.LastAuditSeq(s)+1, m.Time, m.Node, m.Actor
	e.Actor.ProviderOnly = false // the entry of the login says it, and the format of exports stays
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
