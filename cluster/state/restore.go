package state

import (
	"io"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// ReadBackup reads the State in a backup.
func ReadBackup(from io.Reader) (*State, error) { return ReadSnapshot(from) }

// WriteBackup writes the State for a backup.
func (s *State) WriteBackup(to io.Writer) error { return WriteSnapshot(s, to) }

func (s *State) IsOfficer(name string) bool { return s.Accounts[name].IsOfficer() }

// IsDecidingRole reports whether the holders of a role enable accounts or approve.
func (s *State) IsDecidingRole(role string) bool {
	return role == model.SecurityOfficer || s.IsApproverRole(role)
}

// CanHelpRestore reports whether an account can take part in a restore, and could be needed there.
func (s *State) CanHelpRestore(name string) bool {
	a := s.Accounts[name]
	return !a.Disabled && !a.MustChange && slices.ContainsFunc(a.Roles, func(g model.RoleGrant) bool { return s.IsDecidingRole(g.Role) })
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

// Unfinished reports whether the cluster was restored, and the checklist is not finished. A restore by an older program has no checklist.
func (s *State) Unfinished() bool {
	after := s.Backup.After
	return after != nil && len(after.Nodes) > 0 && after.Finished.IsZero()
}

// KeyRestored reports whether the checklist no longer waits for a key: a node has listed the key on its token since the restore, a person
// has ordered its destruction, a person has removed its last copy after the restore, or a later backup says that it was given up.
func (s *State) KeyRestored(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && !inv.Reported.IsZero() {
			return true
		}
		if g := inv.Gone[fp]; g.Confirmed && s.Backup.After != nil && g.At.After(s.Backup.After.Time) {
			return true
		}
	}
	_, destroyed := s.Destruction(slot, fp)
	return destroyed || s.LostSlot(slot).Keys[fp].GivenUp
}

// Restoring reports whether a node is bringing a destroyed key back, so that the copy there must not be destroyed yet.
func (s *State) Restoring(d model.Destruction, node string) bool {
	if s.Replays(earlier.PackagesEndDestructions) {
		return false
	}
	for _, p := range s.Packages {
		if p.Source == node && p.Revives(d) && s.LastTime().Before(p.Expires) {
			return true
		}
	}
	return false
}

// RevivedBy returns the destruction orders of the keys that a package from a backup brings back.
func (s *State) RevivedBy(p model.Package) (orders []model.Destruction) {
	if s.Replays(earlier.PackagesEndDestructions) {
		return nil
	}
	if p.Backup == nil {
		return nil
	}
	for _, fp := range p.Backup.Destroyed {
		if d, ordered := s.Destruction(p.Slot, fp); ordered && p.Revives(d) {
			orders = append(orders, d)
		}
	}
	return orders
}

// StandsIn reports whether a lost node is back, and creates the first token of a slot that it did not have before. Such a token fills no
// vacancy, because the nodes that had the slot are still expected.
func (s *State) StandsIn(slot model.Slot, node string) bool {
	_, own := slot.VacancyOf(node)
	if s.Replays(earlier.NoStandIns) {
		return false
	}
	return s.Unfinished() && !own && len(cow.Without(slot.Seats, node)) == 0 && slices.Contains(s.Backup.After.Nodes, node)
}

// ForgetSplits drops the splits of a slot that no token needs. During a restore, the newest stays while a shared token is still to come.
func (s *State) ForgetSplits(slot *model.Slot) {
	newest, some := slot.Newest()
	slot.Forget()

	_, kept := slot.Generation(newest.Generation)
	if s.Replays(earlier.ProtectionsLostInRestore) {
		return
	}
	if some && !kept && slot.LacksSharedToken() && s.Unfinished() {
		slot.Custody = append(slot.Custody, newest)
	}
}

// MayCreate refuses a mode other than that of the lost token, unless the actor may decide about codes.
func (s *State) MayCreate(c *commands.BeginAct, m model.Meta) error {
	slot := s.Slots[c.Slot]
	if !slot.ChangesMode(m.Node, c.Mode) || Authorize(s, m.Actor, m.Node, model.MayManageCodes, "") == nil {
		return nil
	}
	v, _ := slot.Vacancy(m.Node)
	if v.Mode == model.Shared {
		return model.Refuse("shared-before-restore", c.Slot)
	}
	return model.Refuse("mode-before-restore", c.Slot, v.Mode)
}
