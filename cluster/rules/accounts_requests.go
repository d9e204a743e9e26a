package rules

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An API token may ask for an account, a client or a period, and a person decides. The node discards the secret that results, and the
// token's owner collects a new one. That needs no second approval: the first has been given as if the owner had asked and seen the secret.

// TokenMaySend reports whether a command is open to API tokens, at least as a request.
func TokenMaySend(s *state.State, r Rules) bool {
	return r.Scriptable || (r.Requestable && !s.Replays(earlier.TokensRequestNothing))
}

// WithPerson returns the policies on a command. If there are none, and an API token may only ask for it, one person must approve.
func WithPerson(policies []model.Policy, cmd commands.Command, r Rules, actor model.Actor) []model.Policy {
	if len(policies) > 0 || actor.Token == "" || !r.Requestable {
		return policies
	}

	role := model.Permissions[Permission(cmd)].Roles[0]
	return []model.Policy{{Act: model.ActTokenRequest, Needs: 1, Role: role}}
}

// CollectsSecret reports whether a command gives a person the first secret of an account or client that their API token has created.
func CollectsSecret(s *state.State, cmd commands.Command, actor model.Actor) bool {
	// An account that is younger than the object belongs to another person with that name.
	isCreator := func(by string, created time.Time) bool {
		return actor == model.By(by) && !s.Accounts[actor.Name].Created.After(created)
	}

	switch c := cmd.(type) {
	case *commands.ResetPassword:
		given := s.Accounts[c.Name].Given
		return given.Unseen && given.InUse() && isCreator(given.By, given.Time)
	case *commands.IssueClientCode:
		client := s.Clients[c.Name]
		return client.Unseen && !client.InDoubt() && isCreator(client.By, client.Created)
	}
	return false
}

// ServesJob reports whether a command is among the few that an API token for one client may send.
func ServesJob(cmd commands.Command, client string) bool {
	switch c := cmd.(type) {
	case *commands.OpenClient:
		return c.Name == client && c.Seconds > 0
	case *commands.CloseClient:
		return c.Name == client
	case *commands.RequestApproval:
		asked, err := c.Decode()
		return err == nil && ServesJob(asked, client)
	case *commands.Withdraw: // apply allows only its own requests
		return true
	}
	return false
}
