package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// putSlotPolicy stores a policy of a slot, unless its officers could not approve a change to it.
func putSlotPolicy(s *state.State, p model.Policy, m model.Meta) error {
	slot, err := s.FindSlot(p.Slot)
	if err != nil {
		return err
	}
	if !s.Changeable(p) {
		if p.Signed {
			return model.Refuse("too-few-officers-signed", p.Slot, p.Needs)
		}
		return model.Refuse("too-few-officers", p.Slot, p.Needs)
	}
	givePolicy(s, &slot, p, m)
	s.Slots = cow.With(s.Slots, p.Slot, slot)
	return nil
}

// givePolicy sets a policy in slot. With the slot's first policy its officers become approvers, so they lose the login certificates that
// others have added to their accounts.
func givePolicy(s *state.State, slot *model.Slot, p model.Policy, m model.Meta) {
	for _, name := range cow.SortedKeys(s.Accounts) {
		if a := s.Accounts[name]; len(slot.Policies) == 0 && state.IsOfficerOf(a.Roles, p.Slot) {
			s.Accounts = cow.With(s.Accounts, name, withoutForeignCertificates(s, a, m))
		}
	}
	slot.Policies = cow.With(slot.Policies, p.Act, p)
}

// slotPolicies returns what the own policies and the isolation of slots require of a command.
func slotPolicies(s *state.State, cmd commands.Command, m model.Meta) (needed []model.Policy) {
	if !s.HasOwnRules() {
		return nil
	}

	acts := actsBySlot(s, cmd, m)
	r := rules.Of(cmd)
	for _, label := range state.SlotLabels(slices.DeleteFunc(s.AllSlots(), func(slot model.Slot) bool { return len(slot.Policies) == 0 })) {
		for _, p := range s.BindingPolicies(s.Labeled(label)) {
			// A policy applies to its own act, and to a command that would get around it (Evades). The latter does not hold for a policy
			// that lacks approvers, or it could never be met again. That happens only after a restore or the removal of the slot: see
			// KeepsApprovers. Officers whom a person has disabled still count as approvers here (GuardsItself), except for the command that
			// enables one of them again.
			if slices.Contains(acts[label], p.Act) || (rules.Evades(s, cmd, r, m, p) && (s.Changeable(p) || (s.GuardsItself(p) && !s.EnablesNeeded(r.Account)))) {
				needed = append(needed, p)
			}
		}
	}

	for _, act := range cow.SortedKeys(s.Policies) {
		if p := s.Policies[act]; s.NamesIsolated(r.Account, p.Role) { // as for any new approver: see MakesApprover
			needed = append(needed, p)
		}
	}

	// Taking keys out of the slot's rules is like changing who may use the slot. It needs the approvals for that, and a security officer.
	if s.TakesKeysOut(cmd) {
		if p, set := s.Policies[model.ActSlotSettings]; set {
			needed = append(needed, p)
		}
		if state.Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") != nil {
			needed = append(needed, model.Policy{Act: model.ActSlotSettings, Needs: 1, Role: model.SecurityOfficer})
		}
	}

	return needed
}

// actsBySlot returns the acts that a command amounts to in each slot.
func actsBySlot(s *state.State, cmd commands.Command, m model.Meta) map[string][]string {
	acts := map[string][]string{}
	r := rules.Of(cmd)
	for label := range s.Slots {
		acts[label] = r.Removes.Removal(s, label, m)
	}

	object, _ := cmd.Describe()
	slots := append(s.SlotsOfObject(object), r.Slot)
	if r.AlsoIn != nil {
		slots = append(slots, r.AlsoIn(s)...)
	}

	own := append(ownActs(cmd), rules.FurtherActs(s, r, m)...)
	for _, label := range slots {
		acts[label] = slices.Clip(own)
	}

	if act, begins := cmd.(*commands.BeginAct); begins {
		acts[act.Signer] = append(acts[act.Signer], model.ActCertificateIssue)
	}

	for _, c := range addedAccess(s, cmd, m) {
		acts[c.Slot] = append(acts[c.Slot], state.ActsOf(c)...)
	}
	return acts
}
