package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// CheckAPIToken refuses an actor whose token was revoked, or has expired at the time now. An actor without a token passes.
func (s *State) CheckAPIToken(a model.Actor, now time.Time) error {
	if a.Token == "" {
		return nil
	}
	t, ok := s.Accounts[a.Name].APIToken(a.Token)
	t = s.Accounts[a.Name].Bounded(t)
	switch {
	case !ok || a.Kind != model.ByAccount:
		return model.Refuse("api-token-revoked", a.Token)
	case t.Expired(now):
		return model.Refuse("api-token-expired", a.Token, t.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// TokenClient returns the only client for which an actor's API token is good, or "" for any other actor.
func (s *State) TokenClient(a model.Actor) string {
	t, _ := s.Accounts[a.Name].APIToken(a.Token)
	return t.Client
}

// authorizeAPIToken applies the limits of an actor's token to the permission p, which its account has. g says who has that permission.
func (s *State) authorizeAPIToken(a model.Actor, p model.Permission, g model.PermissionHolders, slot string) error {
	if g.InPerson {
		return a.InPerson()
	}
	account := s.Accounts[a.Name].InEffect()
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
			list = append(list, model.PendingAPIToken{APIToken: model.APIToken{ID: c.ID, Roles: c.Roles, Created: a.Created, Expires: c.Expires, Client: c.Client},
				Approval: id})
		}
	}
	return list
}
