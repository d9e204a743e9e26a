// This file lets a new token take the place of one that was lost in a restore, with the lost token's mode, module and custodians: see
// model.Vacancy.

package slots

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// ProposedMode returns the default mode of a node's new token: that of the lost token that it replaces, or else UsualMode. A token
// for custodians begins in manual mode.
func ProposedMode(slot model.Slot, node string, taken bool) string {
	switch v, vacant := slot.Vacancy(node); {
	case !vacant:
	case v.Kept && taken:
		return Kept
	case v.Mode != model.Generated:
		return model.Manual
	case v.Node == node && !taken:
		return model.Generated
	}
	return UsualMode(slot.Seats, taken)
}

// formerModule returns the module of the removed or lost token that a new seat continues, or "" if this node has no such module.
func (s *Slots) formerModule(n NewSlot) string {
	v, _ := s.h.State().Slots[n.Label].Vacancy(s.h.Name())
	for _, r := range s.leftIn(n.Label) {
		if r.hasOnlyCode() && (n.Serial == "" || n.Serial == r.Serial) {
			v.Module = r.Module
		}
	}
	if _, err := s.deps.Module(v.Module); err != nil {
		return ""
	}
	return v.Module
}

// keepForCustodians keeps the first code of a new token in memory if the custodians of a lost token are to replace it.
func (s *Slots) keepForCustodians(t *seat, code []byte) {
	if rec := s.recordOf(t); rec.Mode == model.Manual && s.h.State().Slots[rec.Slot].Due(s.h.Name()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.prepare(code, time.Now())
	}
}

// awaitsCustodians reports whether a node's token waits for the custodians of a lost token to set their code.
func awaitsCustodians(slot model.Slot, node string) bool {
	v, _ := slot.Vacancy(node)
	return v.Mode == model.Shared && slot.Due(node)
}
