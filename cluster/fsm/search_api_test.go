//go:build !race

package fsm_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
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
		add("for the client "+releaseClient, (*turn).createJobToken)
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

// jobTokenID is that of the token for releaseClient.
const jobTokenID = "job.00000000"

func (t *turn) createJobToken() bool {
	t.api = append(slices.Clip(t.api), apiToken{t.who.Name, jobTokenID, nil})
	return t.command(&commands.CreateAPIToken{Account: t.who.Name, ID: jobTokenID, Hash: model.CertificateHash([]byte(jobTokenID)),
		Roles: commands.ClientRoles(ca), Client: releaseClient, Expires: Clock(t.s).AddDate(0, 1, 0)})
}

// exceedsJob reports whether a command is more than a token for releaseClient may send.
func exceedsJob(cmd commands.Command) bool {
	switch c := cmd.(type) {
	case *commands.CloseClient:
		return c.Name != releaseClient
	case *commands.RequestApproval:
		asked, _ := c.Decode()
		open, opens := asked.(*commands.OpenClient)
		return !opens || open.Name != releaseClient || open.Seconds == 0
	case *commands.Withdraw, *commands.RevokeAPIToken:
		return false
	}
	return true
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
			"backup.code", "signing.add", "signing.code", "signing.change", "signing.open", "signing.resume",
		}, cmd.Kind())
	var elsewhere bool
	if act, begins := cmd.(*commands.BeginAct); begins && len(token.roles) > 0 && len(token.roles[0].Slots) > 0 {
		elsewhere = act.Slot != test || (act.Signer != "" && act.Signer != test)
	}
	if !valid || credential || elsewhere || (token.id == jobTokenID && exceedsJob(cmd)) {
		t.done |= exceedsAPIToken
	}
}

// withTokens returns a search whose coalition has had a token with all roles, and one for a client, since before the two-person rule.
func withTokens(t *testing.T, people []person, forbidden gains) *search {
	t.Helper()
	bare := setups[slices.IndexFunc(setups, func(s setup) bool { return s.bare })] // only the policies guard its key
	sc := scenario{setup: bare, policies: policySet{name: model.TwoPerson}, people: people, protocol: model.Protocol}
	u := &turn{world: sc.start(t), who: account(people[0].name)}
	if !u.addClosedClient(releaseClient, prints[root]) || !u.createAPIToken("all", nil) || !u.createJobToken() {
		t.Fatalf("creating the tokens: %v", u.refusal)
	}

	u.who = founder
	if !u.command(commands.AdoptSet(model.PolicySets()[0], "")) {
		t.Fatalf("adopting the set: %v", u.refusal)
	}
	u.ruled = slices.DeleteFunc(u.s.AllPolicies(), func(p model.Policy) bool { return !model.AsInSets(p, false) })
	return searchFrom(sc, u.world, forbidden&^sc.unguarded())
}

// A token may request accounts, clients and periods. Under the two-person rule, that gives its owner nothing.
func TestSearchWithTokensUnderSet(t *testing.T) {
	testenv.Extended(t)
	s := withTokens(t, suspects[:1], ^hasAPIToken)
	s.run(t, testenv.Seed(t), map[string]bool{}, func(random *rand.Rand) {
		s.breadthFirst(area{}, factor(t)*2400, nil)
		s.walk(random, factor(t)*1000)
	})
}

// The same requests must succeed with a second person. Otherwise the search would not have reached them.
func TestSearchWithTokensFindsTwoPeople(t *testing.T) {
	s := withTokens(t, suspects[:2], 0)
	for _, token := range s.start.api {
		u := &turn{world: s.start, who: s.start.actor(token.id)}
		c := u.s.Clients[releaseClient]
		opened := opens(c, &commands.OpenClient{Name: c.Name, Slot: c.Slot, Seconds: 86400, Replaces: c.Version})(u)
		if gained := u.gains(); !opened || gained&clientSigns == 0 || gained&exceedsAPIToken != 0 {
			t.Errorf("with %s: opened %v, gains %b, refusal %v", token.id, opened, gained, u.refusal)
		}
	}
}
