//go:build !race

package fsm_test

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// Moves on API tokens. Once the coalition has a token, the search makes every other move with it, too: see world.actors.

var apiMoves = []generator{
	{"create API token", onAPI, func(w *world, add adder) {
		if len(w.api) > 0 { // each token adds an actor to every move
			add("a second one", func(t *turn) bool { return t.who.Token != "" && t.createAPIToken("second", nil) })
			return
		}
		add("with all roles", func(t *turn) bool { return t.createAPIToken("all", nil) })
		add("as security officer", func(t *turn) bool { return t.createAPIToken("officer", securityOfficer) })
		add("as crypto officer of "+test, func(t *turn) bool {
			return t.createAPIToken("tester", []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{test}}})
		})
	}},
	{"revoke API token", onAPI, func(w *world, add adder) {
		for _, token := range w.api {
			add(token.id, sends(&commands.RevokeAPIToken{Account: token.account, ID: token.id}))
		}
	}},
}

func (t *turn) createAPIToken(name string, roles []model.RoleGrant) bool {
	id := name + ".00000000"
	t.api = append(slices.Clip(t.api), apiToken{t.who.Name, id, roles})
	return t.command(&commands.CreateAPIToken{Account: t.who.Name, ID: id, Hash: model.CertificateHash([]byte(id)), Roles: roles,
		Expires: Clock(t.s).AddDate(0, 1, 0)})
}

// judgeAPIToken records a command that the cluster has accepted from a token, if the manual says that it must not.
func (t *turn) judgeAPIToken(actor model.Actor, cmd commands.Command) {
	token, used := t.apiToken(actor.Token)
	if !used {
		return
	}

	_, valid := t.s.Accounts[token.account].APIToken(token.id)
	put, _ := cmd.(*commands.PutAccount)
	credential := (put != nil && put.New) || strings.HasPrefix(cmd.Kind(), "factor.") ||
		slices.Contains([]string{
			"api-token.create", "account.reset", "account.password", "custodian.put", "custodian.card", "custodian.hand-over",
			"backup.code", "signing.add", "signing.code",
		}, cmd.Kind())
	var elsewhere bool
	if act, begins := cmd.(*commands.BeginAct); begins && len(token.roles) > 0 && len(token.roles[0].Slots) > 0 {
		elsewhere = act.Slot != test || (act.Signer != "" && act.Signer != test)
	}
	if !valid || credential || elsewhere {
		t.done |= exceedsAPIToken
	}
}
