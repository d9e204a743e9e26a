package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func putCustodianRules(c *commands.PutCustodian) Rules { // no custodian alone destroys what others guard with them
	return personal(noScope, effects{Loss: state.LossRules{Refused: true}})
}

func putSplitRules(c *commands.PutSplit) Rules {
	return scriptable(naming(c.Slot).on(c.Split.Nodes...), effects{Renews: c.Slot})
}

func putSplitAllowed(c *commands.PutSplit, s *state.State, _ model.Meta) error {
	return s.CheckDisclosure(c.Slot)
}
func removeSplitRules(c *commands.RemoveSplit) Rules           { return scriptable(naming(c.Slot), noEffects) }
func addCustodianCardRules(c *commands.AddCustodianCard) Rules { return personal(noScope, noEffects) }

func removeCustodianCardRules(c *commands.RemoveCustodianCard) Rules {
	return personal(noScope, effects{Loss: state.LossRules{Names: anyLoss.Names, Confirmed: true}})
}

func handOverCardRules(c *commands.HandOverCard) Rules { return personal(noScope, noEffects) }

func carrySeatRules(c *commands.CarrySeat) Rules {
	e := effects{Renews: c.Slot, Loss: anyLoss} // replaced custodians stay out, even if their successors have no accounts yet
	if len(c.Splits) > 0 {
		e.also = []string{model.ActCustodyPut, model.ActSlotSetMode, model.ActSlotChangeCode}
	}
	if c.Domain.ID != "" || c.Officer.Key != "" {
		e.also = slices.Concat(e.also, []string{model.ActSlotCreate, model.ActSeatAdmit}, state.WrapActs)
	}
	return personal(naming(c.Slot), e)
}

func setDomainRules(c *commands.SetDomain) Rules { return report(naming(c.Slot)) }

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
		also: append([]string{model.ActSlotSettings, model.ActSeatLevel, model.ActSeatAdmit}, state.SignActs...), // the slot's tokens could come back with any guards and purposes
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
		Access: func(s *state.State, _ model.Meta) []access.Change {
			if slot, seat, err := s.FindSeat(c.Slot, c.Node); err == nil {
				return s.AccessByJoining(slot, seat)
			}
			return nil
		},
	})
}

func admitSeatAllowed(c *commands.AdmitSeat, s *state.State, _ model.Meta) error {
	if seat := s.Slots[c.Slot].Seats[c.Node]; seat.Waits && seat.Mode != model.Generated {
		return s.CheckDisclosure(c.Slot)
	}
	return nil
}

func setIsolationRules(c *commands.SetIsolation) Rules {
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActSlotSettings}}) // it decides which accounts use the slot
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

func setLevelRules(c *commands.SetLevel) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), noEffects)
}
func setSlotSettingsRules(c *commands.SetSlotSettings) Rules {
	return scriptable(ofSlot(c.Slot), noEffects)
}

// Evades reports whether a command could get around the policy p of a slot. That is so if the command:
//   - brings keys of the slot into another slot,
//   - removes the slot's last token, or forgets the removed slot,
//   - changes the policy itself,
//   - adds a passkey to an officer of the slot, while approvals must be signed,
//   - makes somebody an officer of the slot, or lets its actor log in as one, or
//   - lets an officer of the slot ask in another name, and then approve in their own.
func Evades(s *state.State, cmd commands.Command, r Rules, m model.Meta, p model.Policy) bool {
	slot := s.Labeled(p.Slot)
	if act, begins := cmd.(*commands.BeginAct); begins && act.Slot != p.Slot {
		return slices.Contains(state.OriginsOfAct(act, s), slot.ID())
	}
	ends := len(slot.Seats) == 1 && r.Removes.Removal(s, p.Slot, m) != nil // the slot loses its last token, so its officers can then be removed
	if commands.ActName(cmd) == commands.ActSlotForget && !s.IsCurrent(slot) {
		ends = slices.Contains(r.Slots, p.Slot)
	}
	officer := func(account string) bool { return state.IsOfficerOf(s.Accounts[account].Roles, p.Slot) }
	return ends || (r.Slot == p.Slot && slices.Contains(r.OwnPolicies, p.Act)) || (p.Signed && officer(r.Passkey)) ||
		makesOfficer(s, r, m.Actor, p.Slot) || (officer(m.Actor.Name) && MakesRequester(s, r, m.Actor, p))
}

// makesOfficer is MakesApprover for the own officers of a slot.
func makesOfficer(s *state.State, r Rules, actor model.Actor, label string) bool {
	if c := r.Account; c != nil {
		old := s.Accounts[c.Name]
		return state.IsOfficerOf(c.Roles, label) && ((old.Disabled && !c.Disabled) || !state.IsOfficerOf(old.Roles, label))
	}
	return r.opens != nil && state.IsOfficerOf(s.Accounts[r.opens(actor)].Roles, label)
}

func leaveSlotRules(c *commands.LeaveSlot) Rules { return report(naming(c.Slot)) }

func removeSeatRules(c *commands.RemoveSeat) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), effects{Removes: seats{slot: c.Slot, node: c.Node}, Loss: state.LossRules{OnlyFinal: true}})
}

func setWrappingKeyRules(c *commands.SetWrappingKey) Rules {
	return personal(ofSlot(c.Slot), effects{Is: []string{model.ActSlotSync}, Renews: "slot/" + c.Slot})
}
