package fsm

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// namedClientKeys returns the keys that a command gives to a signing client which is limited to named keys. The request for approval
// records them.
func namedClientKeys(s *state.State, cmd commands.Command, m model.Meta) []string {
	if s.Replays(earlier.ApprovalsIgnoreClientKeys) {
		return nil
	}
	for _, c := range gains(s, cmd, m) {
		if len(c.KeyNames) > 0 && len(c.Keys) > 0 {
			return c.Keys[:min(len(c.Keys), 2*model.MaxClientKeys)] // many keys can share a label
		}
	}
	return nil
}

// intendedAccess returns the access that the result of an act would add.
func intendedAccess(c *commands.BeginAct, s *state.State, m model.Meta) []access.Change {
	slot, there := s.Slots[c.Slot]
	countsSpares := !s.Replays(earlier.SpareCodesGiveNoAccess)
	switch {
	case c.Act == model.ActSlotCreate:
		s = s.ScratchCopy()
		slot, seat, err := plannedSeat(c, s, m)
		if err != nil { // mayPlace refuses the act
			return nil
		}
		seat.Adopted = c.Mode == model.Generated && (seat.Adopted || (c.Token != "" && !c.Reclaims))
		return append(s.AccessByJoining(slot, seat), s.AccessBySharing(slot, seat)...)
	case c.Act == spareCreate && countsSpares: // approved before anybody sees the code, so the grant has no name
		return []access.Change{{Grant: access.Grant{Way: access.SpareCode, Slot: c.Slot}}}
	case !there:
		return nil
	case c.Act == commands.ActEscrowCreate:
		return s.EscrowAccess(slot)
	case c.Act == model.ActSlotSetMode && c.Mode != "":
		seat := slot.Seats[m.Node]
		after := slot
		seat.Mode = c.Mode
		seat.Kept = c.Kept
		after.Seats = cow.With(slot.Seats, m.Node, seat)
		return access.Widened(s.AccessInputs().PlaceGrants(slot), s.AccessInputs().PlaceGrants(after))
	}

	return slices.Concat(rules.RestoredKeyAccess(c, s, slot, m.Node), rules.ChangedKeyAccess(c, s, slot), rules.ReturningKeyAccess(c, s, slot))
}

// plannedSeat returns the token that an act is to create, and its slot. It changes s, so s must be a ScratchCopy.
func plannedSeat(c *commands.BeginAct, s *state.State, m model.Meta) (model.Slot, model.Seat, error) {
	put := commands.PutSeat{Slot: c.Slot, Seat: model.Seat{Module: c.Module, Serial: cmp.Or(c.Token, rules.UnknownToken), Mode: c.Mode,
		CodeFacts: model.CodeFacts{Kept: c.Kept}}}
	s.Acts = map[string]model.Act{"": runningActOf(c, s, m)}
	return placeSeat(&put, s, m)
}

// mayPlace refuses to create a token that its slot could not accept now. Such an act would seem to add no access and need no approval,
// but the obstacle could be gone a moment later.
func mayPlace(s *state.State, c *commands.BeginAct, m model.Meta) error {
	if s.Replays(earlier.AccessByList) {
		return nil
	}
	_, _, err := plannedSeat(c, s.ScratchCopy(), m)
	return model.Check(err, s.CheckRemovedLimit(c.Slot))
}

// accessRules returns the acts whose policies apply to a command because it widens access. It also returns the approvals of security
// officers that the command needs even if no policy is set.
func accessRules(s *state.State, cmd commands.Command, m model.Meta) (acts []string, officers []model.Policy) {
	decides := state.Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") == nil
	if decides && len(s.Policies) == 0 {
		return nil, nil
	}

	for _, c := range addedAccess(s, cmd, m) {
		amounts := state.ActsOf(c)
		for _, act := range amounts {
			if !slices.Contains(acts, act) {
				acts = append(acts, act)
			}
		}
		waits := commands.ActName(cmd) == model.ActSlotCreate && c.From == "" // the token is created, and gets no keys until an officer admits it
		if decides || waits || len(amounts) == 0 || !state.NeedsOfficer(c) {
			continue
		}
		if p := (model.Policy{Act: amounts[0], Needs: 1, Role: model.SecurityOfficer}); !slices.Contains(officers, p) {
			officers = append(officers, p)
		}
	}

	return acts, officers
}

// addedAccess returns the part of allAddedAccess that decides about approvals. That is all of it, except during an upgrade.
func addedAccess(s *state.State, cmd commands.Command, m model.Meta) []access.Change {
	return s.Guarded(allAddedAccess(s, cmd, m))
}

// allAddedAccess returns the access that a command would add; none if the command would be refused. Approvals and reviews both use it.
func allAddedAccess(s *state.State, cmd commands.Command, m model.Meta) []access.Change {
	changes := directAccess(s, cmd, m)
	return slices.Concat(changes, s.ThroughEscrow(changes), s.ThroughImportKeys(changes))
}

// directAccess is allAddedAccess without the keys that a master escrow key or an import key opens.
func directAccess(s *state.State, cmd commands.Command, m model.Meta) []access.Change {
	if act, begins := cmd.(*commands.BeginAct); begins {
		return intendedAccess(act, s, m)
	}
	if declared := rules.Of(cmd).Access; declared != nil {
		return declared(s)
	}
	after := s.ScratchCopy()
	if apply(cmd, after, m) != nil {
		return nil
	}
	trackSeals(after, s, cmd, m)
	return rules.CompareAccess(s, after)
}
