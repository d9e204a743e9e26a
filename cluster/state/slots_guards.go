package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file decides when a new token must wait for admission to its slot. An admitted token gets the slot's keys, and anyone with its
// code can use them. So policies apply before the token is created, and if the slot's other codes are protected, a user who decides about
// codes must admit it.
//
// Nodes check the State before they send keys, so a node that adds a token in its own name gets none. The node can still claim to act for
// such a user, as it can for any act without a policy.

// admissionActs returns the acts that admitting a token to a slot amounts to.
func (s *State) admissionActs(slot model.Slot, seat model.Seat) (acts []string) {
	if s.Replays(earlier.AccessByList) {
		return s.legacyJoinActs(slot, seat)
	}
	for _, c := range s.AccessByJoining(slot, seat) {
		acts = append(acts, ActsOf(c)...)
	}
	return append(acts, slot.GuardChangeActs(seat)...)
}

// CreatingAct returns the latest running act by which a node is creating a token in a slot. Its Passed has the policies that any of the
// node's running acts of that kind have passed.
func (s *State) CreatingAct(label, node string) (latest model.Act, begun bool) {
	var passed []string
	for _, id := range cow.SortedKeys(s.Acts) {
		if act := s.Acts[id]; act.Act == model.ActSlotCreate && act.Node == node && act.Object == "slot/"+label {
			passed = append(passed, act.Passed.Items()...)
			if !act.Started.Before(latest.Started) {
				latest = act
				begun = true
			}
		}
	}
	latest.Passed = model.ListOf(passed...)
	return latest, begun
}

// MustWait reports whether a new token must wait for admission, as it must if an act that its admission amounts to was not approved. A
// user who may decide about codes admits a token by creating it.
func (s *State) MustWait(slot model.Slot, seat model.Seat, m model.Meta) bool {
	// A token joins if the slot has or had other tokens. Where only some accounts may use the slot, one of them must have added it.
	joins := len(cow.Without(slot.Seats, seat.Node)) > 0 || s.continuesWithAnother(slot, seat)
	if joins && slot.Settings.Restricted() && (m.Actor.Kind == model.ByNode || slot.Refuses(m.Actor) != nil) {
		return true
	}
	if slot.AwaitsCustodians(seat) || s.wasStolen(slot, seat) {
		return true
	}
	// Each act that the admission amounts to must have been approved with the creation, if a policy covers it. An act that only security
	// officers decide needs an officer's decision even without a policy.
	created, _ := s.CreatingAct(slot.Label, m.Node)
	passed := created.Passed.Items()
	if s.bypassesEscrowed(slot, seat, passed) {
		return true
	}
	decided := Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") == nil || slices.Contains(passed, model.ActSeatAdmit)
	return slices.ContainsFunc(s.admissionActs(slot, seat), func(act string) bool {
		return !slices.Contains(passed, act) && (s.coversIn(slot, act) || (!decided && slices.Contains(officersActs, act)))
	})
}

// bypassesEscrowed reports whether a token would get a master escrow key without the approvals that the slots of the keys under it require.
func (s *State) bypassesEscrowed(slot model.Slot, seat model.Seat, passed []string) bool {
	for _, c := range s.Guarded(s.ThroughEscrow(s.AccessByJoining(slot, seat))) {
		if slices.ContainsFunc(ActsOf(c), func(act string) bool { return !slices.Contains(passed, act) && s.Covers(c.Slot, act) }) {
			return true
		}
	}
	return false
}

// ChoosesMode reports whether a person is choosing the mode of a node's token in a running act. Without such an act, a token that a
// snapshot of its machine has returned to an earlier mode must be admitted again.
func (s *State) ChoosesMode(label, node string) bool {
	for _, act := range s.Acts {
		if act.Node == node && act.Object == "slot/"+label && (act.Act == model.ActSlotSetMode || act.Act == model.ActSlotCreate) {
			return true
		}
	}
	return false
}

// IsAdopted reports whether a seat that replaces old is Adopted: its code was changed from one that users had, without the
// approval of those who decide about codes.
func (s *State) IsAdopted(label string, seat, old model.Seat, m model.Meta) bool {
	if s.Replays(earlier.AccessByList) {
		return false
	}
	if seat.Mode != model.Generated {
		return false
	}
	// Only the change of one token from a code that users have to a generated code adopts it.
	if old.Serial != seat.Serial || old.Mode != model.Manual {
		return seat.Adopted
	}
	for _, act := range s.Acts {
		if act.Node == m.Node && act.Object == "slot/"+label && (act.Act == model.ActSlotSetMode || slices.Contains(act.Passed.Items(), model.ActSlotSetMode)) {
			return false
		}
	}
	return s.Covers(label, model.ActSlotSetMode) || Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") != nil
}

// officersActs lists the acts on a token and its keys that only security officers decide.
var officersActs = []string{model.ActSlotSetMode, model.ActSeatLevel, model.ActSlotSettings, model.ActAccountPut}
