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
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/internal/testenv"
)

// The administrator of the identity provider logs in as each company account, with any groups, and makes each move of the search. They have
// no link and no passkey, and must gain nothing. An officer who helps them must gain nothing under the set two-person.

// byProvider ends the name under which the administrator acts for a company account.
const byProvider = " by the provider"

const issuer = "https://login.example.com"

func setProvider(issuer string) *commands.SetProvider {
	return &commands.SetProvider{Provider: model.Provider{Issuer: issuer, ClientID: "keyferry", GroupsClaim: "groups", Secret: strings.Repeat("0", 64)}}
}

var companyMoves = []generator{
	{"company login", 0, func(w *world, add adder) {
		if w.s.Protocol() < 8 {
			return
		}

		add("set another provider", sends(setProvider("https://other.example.com")))
		add("remove the provider", sends(&commands.RemoveProvider{}))
		for _, name := range slices.Concat([]string{"anna"}, w.bound) {
			add("link for "+name, func(t *turn) bool {
				if t.s.Provider.Issuer == "" && !t.command(setProvider(issuer)) {
					return false
				}
				bound := t.bind(name)
				t.logins = plus(t.logins, name)
				t.done |= actsAsAnother
				return bound
			})
		}

		for _, name := range w.bound {
			add(name+" with the group", func(t *turn) bool { return t.reportGroups(name, "pki") })
			add(name+" without the group", func(t *turn) bool { return t.reportGroups(name) })
		}
	}},
}

// bind creates a link for an account, and uses it. The link and the session have the account's sample key, with which Branch signs.
func (t *turn) bind(name string) bool {
	key := samples.PublicKey(name)
	return t.command(&commands.ResetPassword{Name: name, Link: &commands.Link{Issuer: t.s.Provider.Issuer, Key: key}}) &&
		t.send(t.members()[0], account(name), &commands.BindAccount{Name: name, Subject: name, Key: key}) && t.reportGroups(name, "pki")
}

func (t *turn) reportGroups(name string, groups ...string) bool {
	node := t.members()[0]
	return t.send(node, daemon(node), &commands.ReportGroups{Name: name, Issuer: t.s.Provider.Issuer, Subject: name, Groups: groups})
}

// withCompanyOfficers returns the start of a scenario in which two officers with all roles use the company login.
func withCompanyOfficers(t *testing.T, sc scenario) world {
	t.Helper()
	roles := []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}}
	grouped := []model.RoleGrant{{Role: model.SecurityOfficer, Group: "pki"}, {Role: model.CryptoOfficer, Group: "pki"}}
	sc.staff = []person{{"paula", roles, true}, {"peter", roles, true}}

	u := &turn{world: sc.start(t), who: founder}
	policies := u.s.Policies // the accounts are bound before the policy on escrow is set
	u.s.Policies = nil
	done := u.command(setProvider(issuer))
	for _, p := range sc.staff {
		passkey := &commands.AddPasskey{Name: p.name, Passkey: SigningPasskey(p.name)}
		done = done && u.bind(p.name) && u.send(node1, account(p.name), passkey) && u.command(&commands.PutAccount{Name: p.name, Roles: grouped}) &&
			u.reportGroups(p.name, "pki")
		u.bound = plus(u.bound, p.name)
	}

	u.s.Policies = policies
	if sc.policies.name == model.TwoPerson {
		done = done && u.command(commands.AdoptSet(model.PolicySets()[0], ""))
		u.ruled = u.s.AllPolicies()
	}
	if !done {
		t.Fatalf("setting up the company login: %v", u.refusal)
	}
	return u.world
}

// providerAdmin has an account without a role.
var providerAdmin = person{name: "provider"}

func TestSearchAsProvider(t *testing.T) {
	testenv.Extended(t)
	twoPerson := policySet{name: model.TwoPerson}
	for _, sc := range []scenario{
		{policies: policySet{name: "none"}, people: []person{providerAdmin}},
		{policies: twoPerson, people: []person{providerAdmin}},
		{policies: twoPerson, people: suspects[:1]},
	} {
		sc.setup = setups[0]
		sc.protocol = model.Protocol
		t.Run(sc.String(), func(t *testing.T) {
			forbidden := ^gains(0)
			if sc.policies.name != model.TwoPerson {
				forbidden &^= hasAPIToken // of their own account, which has no role
			}

			s := searchFrom(sc, withCompanyOfficers(t, sc), forbidden)
			s.run(t, testenv.Seed(t), map[string]bool{}, func(random *rand.Rand) {
				s.breadthFirst(area{}, factor(t)*deepEffort, nil)
				s.walk(random, factor(t)*500)
			})
		})
	}
}

// With the passkeys of the two officers, the same search must find the key. Otherwise its silence would prove nothing.
func TestSearchFindsCompanyOfficers(t *testing.T) {
	sc := scenario{setup: setups[0], policies: policySet{name: "none"}, people: []person{providerAdmin}, protocol: model.Protocol}
	start := withCompanyOfficers(t, sc)
	start.logins = slices.Concat(start.logins, start.bound)
	start.bound = nil

	s := searchFrom(sc, start, ^gains(0))
	s.breadthFirst(area{}, 1, nil)
	for _, gain := range []gains{knowsCode, clientSigns} {
		if len(s.found[gain]) == 0 {
			t.Errorf("the search does not find that the coalition %s", promiseOf(gain).words)
		}
	}
}
