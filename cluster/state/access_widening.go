package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A command that gives more people, programs or tokens access to keys needs the approvals of the policies on that kind of access,
// whatever the command is called. The command is applied to a copy of the State, and who has access in the copy is compared with who has
// it now. An act on an HSM is compared by its intended result (../rules/access_intended.go).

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
	access.Trust:  {[]string{model.ActTrustSet}, true},

	access.ImportKey:   {[]string{model.ActSlotSetMode}, false}, // it comes with a code, about which an officer decides
	access.Extractable: {[]string{model.ActSlotSync}, false},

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
	case c.OnlyCopy:
		return slices.Clip(WrapActs)
	case c.Way == access.Custodians && (c.Was == nil || c.Was.Terms != c.Terms): // another code, not only other holders
		return []string{model.ActSlotSetMode, model.ActSlotChangeCode}
	case c.Way == access.Node && c.Was != nil, c.NewToken && c.Way != access.Node:
		return append(acts, model.ActSeatAdmit)
	case c.Way == access.Code || c.Way == access.Unattended:
		return append(acts, model.ActSlotChangeCode)
	}
	return acts
}

// NeedsOfficer reports whether only a security officer may decide about a change of access. Who has a master escrow key is decided once,
// in its own slot, and not again for each key under it.
func NeedsOfficer(c access.Change) bool { return Guards[c.Way].Officer && !c.ByMasterKey() }

// protocolAllAccess is the first protocol in which master escrow keys, orders to seal, open exports and trust count as access.
const protocolAllAccess = 8

// GuardsAllAccess reports whether all members speak protocolAllAccess.
func (s *State) GuardsAllAccess() bool { return s.Protocol() >= protocolAllAccess }

// Guarded returns the changes that all members know. Only those decide anything, because each node must decide alike.
func (s *State) Guarded(changes []access.Change) []access.Change {
	if s.GuardsAllAccess() {
		return changes
	}
	return slices.DeleteFunc(changes, func(c access.Change) bool {
		return c.ByMasterKey() || c.Way == access.Trust || c.Way == access.Extractable
	})
}

// NewlyGuards reports whether opening an export would need approvals under p that it does not need in s.
func (s *State) NewlyGuards(p model.Policy, e model.Export) bool {
	if p.Slot != "" && p.Slot != e.Slot {
		return false
	}

	leavesLevel := p.Act == model.ActSeatLevel && LeavesLevel(s, e.Slot) > 0
	if !leavesLevel && !slices.Contains(Guards[access.Export].Acts, p.Act) {
		return false
	}

	was, _ := s.Policy(p.Slot, p.Act)
	return p.Needs > was.Needs || p.Role != was.Role || (p.Signed && !was.Signed)
}

// GuardedLabels returns the labels for which access is compared: those of all slots, those that applications name for future slots, and
// "", which stands for any other label.
func (s *State) GuardedLabels() []string {
	list := append(cow.SortedKeys(s.Slots), "")
	for _, a := range s.Apps {
		list = append(list, a.Slots...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
