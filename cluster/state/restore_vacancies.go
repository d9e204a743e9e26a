package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// StandsIn reports whether a lost node is back, and creates the first token of a slot that it did not have before. Such a token fills no
// vacancy, because the nodes that had the slot are still expected.
func (s *State) StandsIn(slot model.Slot, node string) bool {
	_, own := slot.VacancyOf(node)
	if s.Replays(earlier.NoStandIns) {
		return false
	}
	return s.Unfinished() && !own && len(cow.Without(slot.Seats, node)) == 0 && slices.Contains(s.Backup.After.Nodes, node)
}

// ForgetSplits drops the splits of a slot that no token needs. During a restore, the newest stays while a shared token is still to come.
func (s *State) ForgetSplits(slot *model.Slot) {
	newest, some := slot.Newest()
	slot.Forget()

	_, kept := slot.Generation(newest.Generation)
	if s.Replays(earlier.ProtectionsLostInRestore) {
		return
	}
	if some && !kept && slot.LacksSharedToken() && s.Unfinished() {
		slot.Custody = append(slot.Custody, newest)
	}
}

// MayCreate refuses a mode other than that of the lost token, unless the actor may decide about codes.
func (s *State) MayCreate(c *commands.BeginAct, m model.Meta) error {
	slot := s.Slots[c.Slot]
	if !slot.ChangesMode(m.Node, c.Mode) || Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") == nil {
		return nil
	}
	v, _ := slot.Vacancy(m.Node)
	if v.Mode == model.Shared {
		return model.Refuse("shared-before-restore", c.Slot)
	}
	return model.Refuse("mode-before-restore", c.Slot, v.Mode)
}
