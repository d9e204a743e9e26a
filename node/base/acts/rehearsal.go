package acts

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/rules"
)

// IsRehearsal reports whether the node's cluster only rehearses a restore, and so must have no effect outside its own machines.
func (h *Host) IsRehearsal() bool {
	return h.Rehearses != nil && h.Rehearses()
}

// CheckRehearsal returns the refusal that an act will get in a rehearsal, for where it does not reach the log.
func (a *Recorder) CheckRehearsal(act string) error {
	return rules.CheckRehearsal(a.h.State(), &commands.BeginAct{Act: act})
}

// RefuseInRehearsal returns InRehearsal in a rehearsal, and otherwise nil. It is only for what no command or act authorizes:
// rules.CheckRehearsal decides about those.
func (h *Host) RefuseInRehearsal(rule string) error {
	if !h.IsRehearsal() {
		return nil
	}
	return InRehearsal(rule)
}

// InRehearsal returns the refusal of a rehearsal. rule says what it does not do: "serves no client".
func InRehearsal(rule string) error {
	return Refuse("this cluster is a rehearsal, which %s: use the real cluster", rule)
}
