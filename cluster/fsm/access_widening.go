package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// A command that gives more people, programs or tokens access to keys needs the approvals of the policies on that kind of access,
// whatever the command is called. The command is applied to a copy of the State, and who has access in the copy is compared with who has
// it now. An act on an HSM is compared by its intended result (access_intended.go).

// A guard specifies who must approve one kind of access to keys.
type guard struct {
	acts    []string // the policies on these acts apply
	officer bool     // only security officers may widen it, so anyone else needs the approval of one
}

var (
	copyActs = []string{slotSync, syncRelease, syncBuild}
	wrapActs = []string{syncRelease, syncBuild}                    // keys are wrapped for a receiver
	signActs = []string{certificateIssue, signingAdd, slotSetMode} // a client signs as if it had the code
)

// guards has the guard for each way to reach keys.
var guards = map[access.Way]guard{
	access.Role:     {[]string{accountPut}, true},
	access.Officer:  {[]string{accountPut}, true},
	access.Accounts: {[]string{slotPartition}, true},
	access.Use:      {[]string{slotPartition}, true},
	access.Level:    {[]string{seatLevel}, true},

	access.APIRole:    {[]string{accountPut}, false}, // the account has the same access
	access.APIOfficer: {[]string{accountPut}, false},

	access.Code:       {[]string{slotSetMode}, true},
	access.Unattended: {[]string{slotSetMode}, true},
	access.Custodians: {[]string{custodyPut}, true},
	access.App:        {[]string{slotSetMode, appPut}, true},
	access.AppManual:  {[]string{slotSetMode, appPut}, true},

	access.Node:   {[]string{slotCreate}, false},
	access.Copy:   {copyActs, false},
	access.Travel: {copyActs, false},

	access.Client:  {signActs, false},
	access.Purpose: {signActs, false},

	access.RecoveryCode: {append([]string{slotSetMode}, wrapActs...), true},
	access.BackupKey:    {wrapActs, true},
	access.Cards:        {wrapActs, true},
	access.SpareCode:    {append([]string{recoveryCode, backupCards}, wrapActs...), true}, // it replaces the recovery code and the cards
	access.WrappingKey:  {append([]string{recoveryCode, backupCards}, copyActs...), true}, // its shares stand in for the backup key
	access.Escrow:       {wrapActs, false},

	// A recipient has the key without Keyferry, which is more than any code, backup or client gives.
	access.Export: {slices.Concat([]string{exportOpen, recoveryCode, backupCards}, wrapActs, signActs), true},
}

// actsOf returns the acts whose policies apply to a change of access. If the change needs a security officer's approval, that approval is
// required for the first act.
func actsOf(c access.Change) []string {
	acts := slices.Clip(guards[c.Way].acts)
	switch {
	case c.Eased(): // only fewer approvals are needed, and a change of a policy needs that policy's approvals
		return nil
	case c.Way == access.Custodians && (c.Was == nil || c.Was.Terms != c.Terms): // another code, not only other holders
		return []string{slotSetMode, slotChangeCode}
	case c.Way == access.Node && c.Was != nil, c.NewToken && c.Way != access.Node:
		return append(acts, seatAdmit)
	case c.Way == access.Code || c.Way == access.Unattended:
		return append(acts, slotChangeCode)
	}
	return acts
}

// accessRules returns the acts whose policies apply to a command because it widens access. It also returns the approvals of security
// officers that the command needs even if no policy is set.
func (s *State) accessRules(cmd Command, m Meta) (acts []string, officers []Policy) {
	decides := Authorize(s, m.Actor, m.Node, MayManageCodes, "") == nil
	if decides && len(s.Policies) == 0 {
		return nil, nil
	}

	for _, c := range s.addedAccess(cmd, m) {
		amounts := actsOf(c)
		for _, act := range amounts {
			if !slices.Contains(acts, act) {
				acts = append(acts, act)
			}
		}
		waits := actName(cmd) == slotCreate && c.From == "" // the token is created, and gets no keys until an officer admits it
		if decides || waits || len(amounts) == 0 || !guards[c.Way].officer {
			continue
		}
		if p := (Policy{Act: amounts[0], Needs: 1, Role: SecurityOfficer}); !slices.Contains(officers, p) {
			officers = append(officers, p)
		}
	}

	return acts, officers
}

// addedAccess returns the access that a command would add; none if the command would be refused.
func (s *State) addedAccess(cmd Command, m Meta) []access.Change {
	if declared := cmd.rules().access; declared != nil {
		return declared(s, m)
	}
	after := s.scratchCopy()
	if cmd.apply(after, m) != nil {
		return nil
	}
	return compareAccess(s, after)
}

// scratchCopy returns a copy of s to which a command can be applied without side effects.
func (s *State) scratchCopy() *State {
	trial := *s
	// Appending to these slices would write to arrays that the real States share.
	trial.Audit = nil
	trial.Checkpoints = nil
	return &trial
}

// joining returns the access that admitting a token to a slot adds, both to the keys of the slot and to the keys that the token brings.
func (s *State) joining(slot Slot, seat Seat) (changes []access.Change) {
	g := s.accessInputs()
	after := slot
	seat.Waits = false
	after.Seats = with(slot.Seats, seat.Node, seat)
	for _, origin := range s.withIDs(seat.From.Items()) {
		if origin.ID() != slot.ID() {
			origin.Former = origin.Former.withoutSerials(func(t FormerToken) bool { return t.Serial != seat.Serial })
			changes = append(changes, s.accessBeyondOrigin(origin, after, seat, nil)...)
		}
	}

	if slices.Contains(seat.From.Items(), slot.ID()) {
		changes = append(changes, s.accessBeyondOrigin(slot, after, seat, nil)...)
	}
	if before, guarded := s.guardedPlaces(slot); guarded {
		changes = append(changes, access.Widened(before, g.placeGrants(after))...)
	}
	return changes
}

// guardedPlaces returns the grants of the tokens with which a new token is compared. guarded is false if there is nothing to compare
// with: for the first token of a slot, and after a restore, where a vacancy takes the place of the lost tokens (restore_vacancies.go).
func (s *State) guardedPlaces(slot Slot) (places []access.Grant, guarded bool) {
	places = s.accessInputs().placeGrants(slot)
	if slices.ContainsFunc(places, func(g access.Grant) bool { return g.Way == access.Node && !g.Waits }) {
		// Keys that are only on removed tokens are still protected, so the people with the codes of those tokens count. The serial
		// numbers are dropped, because a serial number does not prove that a token is the same.
		if slot.Former.stranded() {
			slot.Former = slot.Former.withoutSerials(func(FormerToken) bool { return true })
			places = append(places, slices.DeleteFunc(slot.formerPlaces(), func(g access.Grant) bool { return !g.HeldByPeople() })...)
		}
		return places, true
	}

	// The slot has no admitted token, so only the admitted token that left last counts. The others left while the slot was in use, and
	// the slot may have keys that they must not get.
	var last FormerToken
	for _, t := range slot.Former.Tokens {
		if !t.Waited {
			last = t
		}
	}
	slot.Former = slot.Former.withoutSerials(func(t FormerToken) bool { return t != last })
	return append(places, slot.formerPlaces()...), last.Node != "" && (s.Backup.After == nil || last.Time.After(s.Backup.After.Time))
}
