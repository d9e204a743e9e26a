package state

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

func roleList(roles []string) string { return strings.Join(roles, ", ") }

func (s *State) AccountIncident(name, why string, m model.Meta) Incident {
	return Incident{Meta: m, Event: model.AccountDisabled, Protocol: s.Protocol(), Why: why, Accounts: []string{name}}
}

func SameGrant(a, b model.RoleGrant) bool { return a.Role == b.Role && slices.Equal(a.Slots, b.Slots) }

// IsOwnAccount tells whether the account called name is that of the actor.
func IsOwnAccount(m model.Meta, name string) bool {
	return m.Actor.Kind == model.ByAccount && m.Actor.Name == name
}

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

// CheckAPIToken refuses an actor whose token was revoked, or has expired at the time now. An actor without a token passes.
func (s *State) CheckAPIToken(a model.Actor, now time.Time) error {
	if a.Token == "" {
		return nil
	}
	t, ok := s.Accounts[a.Name].APIToken(a.Token)
	switch {
	case !ok || a.Kind != model.ByAccount:
		return model.Refuse("api-token-revoked", a.Token)
	case t.Expired(now):
		return model.Refuse("api-token-expired", a.Token, t.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// authorizeAPIToken applies the limits of an actor's token to the permission p, which its account has. g says who has that permission.
func (s *State) authorizeAPIToken(a model.Actor, p model.Permission, g model.PermissionHolders, slot string) error {
	if g.InPerson {
		return a.InPerson()
	}
	account := s.Accounts[a.Name]
	t, _ := account.APIToken(a.Token)
	if g.Everyone || slices.ContainsFunc(account.RolesWith(t), func(r model.RoleGrant) bool {
		return slices.Contains(g.Whose(), r.Role) && (g.Some || s.covers(r, g, slot))
	}) {
		return nil
	}
	return model.Refuse("api-token-limited", a.Token, p, model.ClipTo(commands.DescribeRoles(t.Roles), model.MaxLabel*4))
}

// PendingAPITokens returns the tokens of an account that wait for approval.
func (s *State) PendingAPITokens(account string, now time.Time) (list []model.PendingAPIToken) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind != commands.ActAPITokenCreate || a.StateAt(now) != model.ApprovalWaiting {
			continue
		}
		if c, ok := commands.Requested(a).(*commands.CreateAPIToken); ok && c.Account == account {
			list = append(list, model.PendingAPIToken{APIToken: model.APIToken{ID: c.ID, Roles: c.Roles, Created: a.Created, Expires: c.Expires}, Approval: id})
		}
	}
	return list
}

// GivenPassword returns the record of a password that the actor sets for another account.
func (s *State) GivenPassword(m model.Meta) model.Given {
	if s.Replays(earlier.CredentialsLackAuthor) {
		return model.Given{}
	}
	return model.Given{By: m.Actor.String(), Time: m.Time}
}

// IsApproverRole reports whether some policy requires approval by the role.
func (s *State) IsApproverRole(role string) bool {
	for _, p := range s.Policies {
		if p.Role == role {
			return true
		}
	}
	return false
}

// A CredentialRule is one cell of the table.
type CredentialRule struct {
	Fate model.Fate
	Why  string // also which credentials, unless it is all

	Unless earlier.Rule           // under which the credentials stayed
	Apply  func(*State, Incident) // nil if they stay, or if the rule on passwords or a Recheck covers them
}

// An Incident is one occurrence of an event.
type Incident struct {
	model.Meta
	Event    model.Event
	Protocol int
	Why      string     // completes "because" in the audit log
	Node     model.Node // that was stolen or removed
	Accounts []string   // that it concerns
	Trusted  []string   // accounts whose owners have just authenticated for it
}

// Concerns reports whether the incident is about something that an actor has created. Only AccountDisabled is limited to some authors.
func (in Incident) Concerns(author model.Actor) bool {
	return in.Event != model.AccountDisabled || (author.Kind == model.ByAccount && slices.Contains(in.Accounts, author.Name))
}
