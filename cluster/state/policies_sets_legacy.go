package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// legacySetRefusal is for the logs before protocolAllAccess, in which the policies of a slot did not apply to the master escrow key of its
// keys. They refuse a set while one person could take that key.
func (s *State) legacySetRefusal(label string) error {
	if s.GuardsAllAccess() {
		return nil
	}

	for _, fp := range cow.SortedKeys(s.Escrow.Keys) {
		e := s.Escrow.Keys[fp]
		vault := s.Escrow.Masters[e.Master].Slot
		if label == "" || e.Slot != label || vault == label {
			continue
		}

		if slices.ContainsFunc(model.KeyActs, func(act string) bool { return slices.Contains(model.SlotActs, act) && !s.Covers(vault, act) }) {
			return model.Refuse("set-needs-escrow-slot", label, vault)
		}
	}
	return nil
}
