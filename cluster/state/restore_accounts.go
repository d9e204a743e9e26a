package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// StillClosed returns the accounts that a restore has disabled and nobody has enabled since, sorted.
func (s *State) StillClosed() []string {
	if s.Backup.After == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Backup.After.Closed), func(name string) bool {
		a, there := s.Accounts[name]
		return !there || !a.Disabled || !a.Created.Before(s.Backup.After.Time)
	})
}

// IsDecidingRole reports whether the holders of a role enable accounts or approve.
func (s *State) IsDecidingRole(role string) bool {
	return role == model.SecurityOfficer || s.IsApproverRole(role)
}

// CanHelpRestore reports whether an account can take part in a restore, and could be needed there.
func (s *State) CanHelpRestore(name string) bool {
	a := s.Accounts[name]
	hasPassword := !a.MustChange && !a.IsCompany()
	return !a.Disabled && hasPassword && s.HasDecidingRole(name)
}

// HasDecidingRole reports whether an account enables accounts or approves.
func (s *State) HasDecidingRole(name string) bool {
	return slices.ContainsFunc(s.Accounts[name].Roles, func(g model.RoleGrant) bool { return s.IsDecidingRole(g.Role) })
}

// A RestoreStep is an action that users take after a restore.
type RestoreStep struct {
	What string
	Cmd  commands.Command
}

// SimulatedNode is the placeholder for the name of the restored node.
const SimulatedNode = "restored"

// RestoreSteps returns the steps that follow enabling the accounts.
func (s *State) RestoreSteps() []RestoreStep {
	steps := []RestoreStep{{"inviting a node", &commands.AddInvite{}}}
	for _, label := range cow.SortedKeys(s.Slots) {
		v, _ := s.Slots[label].Vacancy(SimulatedNode)
		steps = append(steps,
			RestoreStep{"creating slot " + label, &commands.BeginAct{Act: model.ActSlotCreate, Object: "slot/" + label, Slot: label,
				Permission: model.MayManageSlots, Mode: v.Mode}},
			RestoreStep{"restoring the keys of slot " + label, &commands.BeginAct{Act: model.ActBackupRestore, Slot: label, Permission: model.MaySynchronize}})
		if s.Slots[label].Domain.ID != "" {
			steps = append(steps, RestoreStep{"joining the key domain of slot " + label,
				&commands.BeginAct{Act: "domain.join", Slot: label, Permission: model.MayManageSlots, Domain: true}})
		}
	}

	for _, name := range cow.SortedKeys(s.Clients) {
		steps = append(steps, RestoreStep{"resuming the client " + name, &commands.ReopenClient{Name: name, Slot: s.Clients[name].Slot}})
	}
	return steps
}
