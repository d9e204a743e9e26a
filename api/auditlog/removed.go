package auditlog

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Removals tells the entries of a removed account from those of a later account with its name. It reads the log, which has each removal
// after the entries that it concerns.
type Removals map[string][]uint64 // by account: the entries that record a removal, oldest first

// RemovalsAfter returns the removals that can concern the entries from seq on.
func RemovalsAfter(s *state.State, seq uint64) Removals {
	act := new(commands.RemoveAccount).Kind()
	log := s.Whole().Audit
	removals := Removals{}
	for i := len(log) - 1; i >= 0 && log[i].Seq > seq; i-- {
		if e := &log[i]; e.Act == act && e.Result == model.Done {
			name := strings.TrimPrefix(e.Object, "account/")
			removals[name] = slices.Insert(removals[name], 0, e.Seq)
		}
	}
	return removals
}

// Of returns the entry that records the removal of the account that has caused e, or 0 if there is none.
func (r Removals) Of(e model.Entry) uint64 {
	removed := r[e.Actor.Name]
	i := slices.IndexFunc(removed, func(seq uint64) bool { return seq > e.Seq })
	if e.Actor.Kind != model.ByAccount || i < 0 {
		return 0
	}
	return removed[i]
}
