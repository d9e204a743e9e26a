package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func setIsolationRules(c *commands.SetIsolation) Rules {
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActSlotSettings}}).aboutApprovers() // it decides which accounts use the slot
}

// CheckIsolation refuses a command about a slot that its actor does not see. Authorize refuses most such commands, but not those whose
// permission is for the whole cluster. CheckIsolation also refuses a master escrow key in an isolated slot.
func CheckIsolation(s *state.State, cmd commands.Command, m model.Meta) error {
	_, adds := cmd.(*commands.AddMaster)
	if label := SlotOf(cmd); (adds || commands.ActName(cmd) == commands.ActEscrowCreate) && s.Slots[label].Isolated {
		return model.Refuse("isolated-escrow", label)
	}
	if m.Actor.Kind != model.ByAccount || len(s.HiddenFrom(m.Actor)) == 0 {
		return nil
	}
	if slices.ContainsFunc(slotsIn(s, cmd), func(label string) bool { return !s.Sees(m.Actor, label) }) {
		return model.Refuse("isolated", m.Actor.Name)
	}
	return nil
}

// slotsIn returns the labels of the slots that a command names, or takes keys from.
func slotsIn(s *state.State, cmd commands.Command) []string {
	object, _ := cmd.Describe()
	r := Of(cmd)
	return slices.Concat(s.SlotsOfObject(object), []string{r.Slot}, r.Slots, state.SlotLabels(s.OriginsOfCommand(cmd)))
}
