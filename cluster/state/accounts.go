package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// SameGrant reports whether two grants are the same role for the same slots and group.
func SameGrant(a, b model.RoleGrant) bool {
	return a.Role == b.Role && slices.Equal(a.Slots, b.Slots) && a.Group == b.Group
}

// IsOwnAccount tells whether the account called name is that of the actor.
func IsOwnAccount(m model.Meta, name string) bool {
	return m.Actor.Kind == model.ByAccount && m.Actor.Name == name
}

// IsOfficer is Account.IsOfficer for the account with a name.
func (s *State) IsOfficer(name string) bool { return s.Accounts[name].IsOfficer() }

// KeepsOfficer refuses a change of an account that would leave the cluster without a security officer who
// can log in.
func (s *State) KeepsOfficer(before, after model.Account) error {
	if !before.IsOfficer() || after.IsOfficer() {
		return nil
	}
	for name, a := range s.Accounts {
		if name != before.Name && a.IsOfficer() {
			return nil
		}
	}
	return model.Refuse("last-officer", before.Name)
}

// GivenPassword returns the record of a password that the actor sets for another account.
func (s *State) GivenPassword(m model.Meta) model.Given {
	if s.Replays(earlier.CredentialsLackAuthor) {
		return model.Given{}
	}
	return model.Given{By: m.Actor.String(), Time: m.Time, Unseen: m.Actor.Token != ""}
}
