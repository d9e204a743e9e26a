package state

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// An isolated slot is seen only by security officers, auditors and accounts whose role names it. A role for all slots does not include an
// isolated slot. This file decides who sees a slot. rules.CheckIsolation refuses the commands of everybody else, and package views
// removes the slot from what they are shown.

// IsIsolated reports whether the slot with a label is isolated or, if there is none now, a removed or lost one was.
func (s *State) IsIsolated(label string) bool {
	if slot, there := s.Slots[label]; there {
		return slot.Isolated
	}
	for _, slot := range s.Removed {
		if slot.Label == label && slot.Isolated {
			return true
		}
	}
	return s.LostSlot(label).Isolated
}

// seeIsolated reports whether roles let their holder see an isolated slot.
func seeIsolated(roles []model.RoleGrant, label string) bool {
	return slices.ContainsFunc(roles, func(r model.RoleGrant) bool {
		return r.Role == model.SecurityOfficer || r.Role == model.Auditor || slices.Contains(r.Slots, label)
	})
}

// Sees reports whether an actor may know of a slot. Only accounts are restricted; an API token needs the role as well as its account.
func (s *State) Sees(a model.Actor, label string) bool {
	if a.Kind != model.ByAccount || !s.IsIsolated(label) {
		return true
	}
	account := s.Accounts[a.Name].InEffect()
	t, known := account.APIToken(a.Token)
	return seeIsolated(account.Roles, label) && (a.Token == "" || (known && seeIsolated(account.RolesWith(t), label)))
}

// AudienceOf returns the audience of a slot.
func (s *State) AudienceOf(label string) model.Audience {
	v := model.Audience{Slot: label, Isolated: s.Slots[label].Isolated, Members: []string{}, Excluded: []string{}}
	for _, name := range cow.SortedKeys(s.Accounts) {
		a := s.Accounts[name]
		if a.Disabled {
			continue
		}
		if slices.ContainsFunc(a.Roles, func(r model.RoleGrant) bool { return slices.Contains(r.Slots, label) }) {
			v.Members = append(v.Members, name)
		} else if slices.ContainsFunc(a.Roles, func(r model.RoleGrant) bool { return model.IsSlotRole(r.Role) && len(r.Slots) == 0 }) {
			v.Excluded = append(v.Excluded, name)
		}
	}
	return v
}

// SlotsOfObject returns the labels of the slots to which the object of an audit entry belongs.
func (s *State) SlotsOfObject(object string) []string {
	switch noun, name, _ := strings.Cut(object, "/"); noun {
	case "slot":
		return []string{name}
	case "app":
		return slices.Clone(s.Apps[name].Slots)
	case "signing-client":
		return []string{s.Clients[name].Slot}
	case "package":
		return []string{s.Packages[name].Slot}
	case "escrow":
		return []string{s.Escrow.Keys[name].Slot}
	}
	return nil
}

// excludes reports whether r is a role for all slots, and the request a is about an isolated slot, which such a role does not reach.
func (s *State) excludes(r model.RoleGrant, a model.Approval) bool {
	if len(r.Slots) > 0 || !model.IsSlotRole(r.Role) || !s.HasOwnRules() {
		return false
	}
	about := append(a.From.Items(), a.Slot)
	if act, begins := commands.Requested(a).(*commands.BeginAct); begins {
		about = append(about, act.Signer)
	}
	return slices.ContainsFunc(about, func(label string) bool { return s.Labeled(label).Isolated })
}
