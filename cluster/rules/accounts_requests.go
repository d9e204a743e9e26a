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
func (r Rules) CollectsSecret(s *state.State, actor model.Actor) bool {
	return r.collects != nil && r.collects(s, actor)
}

func collectsPassword(account string) func(*state.State, model.Actor) bool {
	return func(s *state.State, actor model.Actor) bool {
		given := s.Accounts[account].Given
		return given.Unseen && given.InUse() && isCreator(s, actor, given.By, given.Time)
	}
}

func collectsCode(name string) func(*state.State, model.Actor) bool {
	return func(s *state.State, actor model.Actor) bool {
		client := s.Clients[name]
		return client.Unseen && !client.InDoubt() && isCreator(s, actor, client.By, client.Created)
	}
}

// isCreator reports whether the actor has created an object. An account that is younger than that is another person's with the same name.
func isCreator(s *state.State, actor model.Actor, by string, created time.Time) bool {
	return actor == model.By(by) && !s.Accounts[actor.Name].Created.After(created)
}

// anyClient stands in Rules.job for each client. It is no name.
const anyClient = "*"

// forJob returns the rules of a command that an API token for one client may send.
func (r Rules) forJob(client string) Rules {
	r.job = client
	return r
}

// ServesJob reports whether a command is among the few that an API token for a client may send.
func (r Rules) ServesJob(client string) bool {
	return client != "" && (r.job == client || r.job == anyClient)
}
