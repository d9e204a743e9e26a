package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A command that gives more people, programs or tokens access to keys needs the approvals of the policies on that kind of access,
// whatever the command is called. The command is applied to a copy of the State, and who has access in the copy is compared with who has
// it now. An act on an HSM is compared by its intended result (access_intended.go).

// A guard specifies who must approve one kind of access to keys.
type guard struct {
	Acts    []string // the policies on these acts apply
	Officer bool     // only security officers may widen it, so anyone else needs the approval of one
}

var (
	copyActs = []string{model.ActSlotSync, model.ActSyncRelease, model.ActSyncBuild}
	WrapActs = []string{model.ActSyncRelease, model.ActSyncBuild}                             // keys are wrapped for a receiver
	SignActs = []string{model.ActCertificateIssue, model.ActSigningAdd, model.ActSlotSetMode} // a client signs as if it had the code
)

// Guards has the guard for each way to reach keys.
var Guards = map[access.Way]guard{
	access.Role:     {[]string{model.ActAccountPut}, true},
	access.Officer:  {[]string{model.ActAccountPut}, true},
	access.Accounts: {[]string{model.ActSlotSettings}, true},
	access.Use:      {[]string{model.ActSlotSettings}, true},
	access.Level:    {[]string{model.ActSeatLevel}, true},

	access.APIRole:    {[]string{model.ActAccountPut}, false}, // the account has the same access
	access.APIOfficer: {[]string{model.ActAccountPut}, false},

	access.Code:       {[]string{model.ActSlotSetMode}, true},
	access.Unattended: {[]string{model.ActSlotSetMode}, true},
	access.Custodians: {[]string{model.ActCustodyPut}, true},
	access.App:        {[]string{model.ActSlotSetMode, model.ActAppPut}, true},
	access.AppManual:  {[]string{model.ActSlotSetMode, model.ActAppPut}, true},

	access.Node:   {[]string{model.ActSlotCreate}, false},
	access.Copy:   {copyActs, false},
	access.Travel: {copyActs, false},

	access.Client:  {SignActs, false},
	access.Purpose: {SignActs, false},

	access.RecoveryCode: {append([]string{model.ActSlotSetMode}, WrapActs...), true},
	access.BackupKey:    {WrapActs, true},
	access.Cards:        {WrapActs, true},
	access.SpareCode:    {append([]string{model.ActRecoveryCode, model.ActBackupCards}, WrapActs...), true}, // it replaces the recovery code and the cards
	access.WrappingKey:  {append([]string{model.ActRecoveryCode, model.ActBackupCards}, copyActs...), true}, // its shares stand in for the backup key
	access.Escrow:       {WrapActs, false},

	// A recipient has the key without Keyferry, which is more than any code, backup or client gives.
	access.Export: {slices.Concat([]string{model.ActExportOpen, model.ActRecoveryCode, model.ActBackupCards}, WrapActs, SignActs), true},
}

// ActsOf returns the acts whose policies apply to a change of access. If the change needs a security officer's approval, that approval is
// required for the first act.
func ActsOf(c access.Change) []string {
	acts := slices.Clip(Guards[c.Way].Acts)
	switch {
	case c.Eased(): // only fewer approvals are needed, and a change of a policy needs that policy's approvals
		return nil
	case c.Way == access.Custodians && (c.Was == nil || c.Was.Terms != c.Terms): // another code, not only other holders
		return []string{model.ActSlotSetMode, model.ActSlotChangeCode}
	case c.Way == access.Node && c.Was != nil, c.NewToken && c.Way != access.Node:
		return append(acts, model.ActSeatAdmit)
	case c.Way == access.Code || c.Way == access.Unattended:
		return append(acts, model.ActSlotChangeCode)
	}
	return acts
}

// ScratchCopy returns a copy of s to which a command can be applied without side effects.
func (s *State) ScratchCopy() *State {
	trial := *s
	// Appending to these slices would write to arrays that the real States share.
	trial.Audit = nil
	trial.Checkpoints = nil
	return &trial
}

// AccessByJoining returns the access that admitting a token to a slot adds, both to the keys of the slot and to the keys that the token brings.
func (s *State) AccessByJoining(slot model.Slot, seat model.Seat) (changes []access.Change) {
	g := s.AccessInputs()
	after := slot
	seat.Waits = false
	after.Seats = cow.With(slot.Seats, seat.Node, seat)
	for _, origin := range s.WithIDs(seat.From.Items()) {
		if origin.ID() != slot.ID() {
			origin.Removed = origin.Removed.WithoutSerials(func(t model.RemovedToken) bool { return t.Serial != seat.Serial })
			changes = append(changes, s.AccessBeyondOrigin(origin, after, seat, nil)...)
		}
	}

	if slices.Contains(seat.From.Items(), slot.ID()) {
		changes = append(changes, s.AccessBeyondOrigin(slot, after, seat, nil)...)
	}
	if before, guarded := s.guardedPlaces(slot); guarded {
		changes = append(changes, access.Widened(before, g.PlaceGrants(after))...)
	}
	return changes
}

// guardedPlaces returns the grants of the tokens with which a new token is compared. guarded is false if there is nothing to compare
// with: for the first token of a slot, and after a restore, where a vacancy takes the place of the lost tokens (restore_vacancies.go).
func (s *State) guardedPlaces(slot model.Slot) (places []access.Grant, guarded bool) {
	places = s.AccessInputs().PlaceGrants(slot)
	if slices.ContainsFunc(places, func(g access.Grant) bool { return g.Way == access.Node && !g.Waits }) {
		// Keys that are only on removed tokens are still protected, so the people with the codes of those tokens count. The serial
		// numbers are dropped, because a serial number does not prove that a token is the same.
		if slot.Removed.Stranded() {
			slot.Removed = slot.Removed.WithoutSerials(func(model.RemovedToken) bool { return true })
			places = append(places, slices.DeleteFunc(slot.RemovedPlaces(), func(g access.Grant) bool { return !g.HeldByPeople() })...)
		}
		return places, true
	}

	// The slot has no admitted token, so only the admitted token that left last counts. The others left while the slot was in use, and
	// the slot may have keys that they must not get.
	var last model.RemovedToken
	for _, t := range slot.Removed.Tokens {
		if !t.Waited {
			last = t
		}
	}
	slot.Removed = slot.Removed.WithoutSerials(func(t model.RemovedToken) bool { return t != last })
	return append(places, slot.RemovedPlaces()...), last.Node != "" && (s.Backup.After == nil || last.Time.After(s.Backup.After.Time))
}
