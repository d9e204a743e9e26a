package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func setDomainRules(c *commands.SetDomain) Rules { return report(naming(c.Slot)) }

func relockOfficersRules(c *commands.RelockOfficers) Rules { return report(naming(c.Slot)) }

func putSeatRules(c *commands.PutSeat) Rules { // the result of an act; the token waits if that was not approved
	return scriptable(ofSlot(c.Slot), effects{Access: addsNoAccess, Loss: anyLoss})
}

func reportSeatRules(c *commands.ReportSeat) Rules { return report(naming(c.Slot)) }

func setRotationRules(c *commands.SetRotation) Rules {
	if c.Days > 0 { // nodes immediately replace older codes
		return scriptable(naming(c.Slot), effects{also: []string{model.ActSlotRotate}})
	}
	return scriptable(naming(c.Slot), noEffects)
}

func forgetSlotRules(c *commands.ForgetSlot) Rules {
	return scriptable(naming(c.Slot), effects{
		// The slot's tokens could come back with any guards and purposes.
		also: append([]string{model.ActSlotSettings, model.ActSeatLevel, model.ActSeatAdmit}, state.SignActs...),
		alsoNow: func(s *state.State, _ model.Meta) []string {
			if slices.ContainsFunc(s.AllSlots(), func(slot model.Slot) bool { return slot.Label == c.Slot && slot.HasOwnRules() }) {
				return []string{model.ActAccountPut, model.ActPolicySet} // any crypto officer could then use them, as if the isolation had ended
			}
			return nil
		},
	})
}

func admitSeatRules(c *commands.AdmitSeat) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), effects{
		alsoNow: func(s *state.State, _ model.Meta) []string {
			return s.Slots[c.Slot].GuardChangeActs(s.Slots[c.Slot].Seats[c.Node])
		},
		Access: func(s *state.State) []access.Change {
			if slot, seat, err := s.FindSeat(c.Slot, c.Node); err == nil {
				return s.AccessByJoining(slot, seat)
			}
			return nil
		},
	})
}

func admitSeatAllowed(c *commands.AdmitSeat, s *state.State) error {
	if seat := s.Slots[c.Slot].Seats[c.Node]; seat.Waits && seat.Mode != model.Generated {
		return s.CheckDisclosure(c.Slot)
	}
	return nil
}

func setLevelRules(c *commands.SetLevel) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), noEffects)
}
func setSlotSettingsRules(c *commands.SetSlotSettings) Rules {
	return scriptable(ofSlot(c.Slot), noEffects)
}

func leaveSlotRules(c *commands.LeaveSlot) Rules { return report(naming(c.Slot)) }

func removeSeatRules(c *commands.RemoveSeat) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), effects{Removes: seats{slot: c.Slot, node: c.Node}, Loss: state.LossRules{OnlyFinal: true}})
}

func setWrappingKeyRules(c *commands.SetWrappingKey) Rules {
	return personal(ofSlot(c.Slot), effects{Is: []string{model.ActSlotSync}, Renews: "slot/" + c.Slot})
}
