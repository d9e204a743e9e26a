package slots

import (
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// After a restore, a new token takes the place of a lost one: see cluster.Vacancy.

// ProposedMode is the mode in which a node creates its token in a slot without a choice: that of the lost token whose place it takes, or
// else the UsualMode. A token for custodians begins in manual mode.
func ProposedMode(slot cluster.Slot, node string, taken bool) string {
	switch v, vacant := slot.Vacancy(node); {
	case !vacant:
	case v.Kept && taken:
		return Kept
	case v.Mode != cluster.Generated:
		return cluster.Manual
	case v.Node == node && !taken:
		return cluster.Generated
	}
	return UsualMode(slot.Seats, taken)
}

// formerModule is the module of the token whose code this node has kept for a slot, or of the lost one whose place it takes, if this
// node has a module of that name.
func (s *Slots) formerModule(n NewSlot) string {
	v, _ := s.h.State().Slots[n.Label].Vacancy(s.h.Name())
	for _, r := range s.leftIn(n.Label) {
		if r.usable() && (n.Serial == "" || n.Serial == r.Serial) {
			v.Module = r.Module
		}
	}
	if _, err := s.around.Module(v.Module); err != nil {
		return ""
	}
	return v.Module
}

// keepForCustodians keeps the first code of a new token at hand where the custodians of a lost one are to replace it.
func (s *Slots) keepForCustodians(t *seat, code []byte) {
	if rec := s.recordOf(t); rec.Mode == cluster.Manual && s.h.State().Slots[rec.Slot].Due(s.h.Name()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.prepare(code, time.Now())
	}
}

// awaitsCustodians reports whether the token of a node takes part in its slot once the custodians of a lost one have given it their code.
func awaitsCustodians(slot cluster.Slot, node string) bool {
	v, _ := slot.Vacancy(node)
	return v.Mode == cluster.Shared && slot.Due(node)
}
