//go:build !race

package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A scenario is where a search starts: a cluster, its policies, and the people who act together.
type scenario struct {
	setup    setup
	policies policySet
	people   []person
	protocol int
	staff    []person // honest people besides the usual ones
}

func (sc scenario) String() string {
	var names []string
	for _, p := range sc.people {
		names = append(names, p.name)
	}
	return sc.setup.name + "," + sc.policies.name + "," + strings.Join(names, "+")
}

// A setup says how the slot with the root key is guarded, and what the coalition was granted.
type setup struct {
	name         string
	mode, sync   string
	bare         bool // no levels, uses or accounts, and the root key has no certificate
	code         bool // the coalition knows the codes of the slot
	recoveryCode bool // it has the recovery code
}

var setups = []setup{
	{name: "generated", mode: model.Generated, sync: model.Automatic},
	{name: "manual", mode: model.Manual, sync: model.ByHand, recoveryCode: true},
	{name: "known", mode: model.Manual, sync: model.OnApproval, code: true},
	{name: "bare", mode: model.Generated, sync: model.Automatic, bare: true},
}

// A policySet lists acts that security officers must approve. The guide's policies are signed with passkeys, which matters only
// on a dishonest node. Every set also has a policy on recovering from escrow, which is impossible without one.
type policySet struct {
	name string
	acts []string

	ofCA bool // they are the own policies of slot ca, which its officers approve, so that the slot with the master escrow key has none
	late bool // they are set while an export of the root key is open
}

func policySets() []policySet {
	sets := []policySet{
		{name: "none"},
		{name: "guide", acts: strings.Fields("sync.release sync.build slot.sync slot.set-mode custody.put app.put trust.set invite.add")}, // fewer than two-person
	}
	for _, p := range promises {
		for _, act := range p.policies {
			if !slices.ContainsFunc(sets, func(s policySet) bool { return s.name == act }) {
				sets = append(sets, policySet{name: act, acts: []string{act}})
			}
		}
	}
	return sets
}

type person struct {
	name     string
	roles    []model.RoleGrant
	admitted bool // to the slot with the root key
}

func (p person) isOfficer() bool { return model.Account{Roles: p.roles}.Has(model.SecurityOfficer) }

func (p person) worksInCA(s setup) bool {
	return (p.admitted || s.bare) && slices.ContainsFunc(p.roles, func(r model.RoleGrant) bool { return r.Role == model.CryptoOfficer && len(r.Slots) == 0 })
}

var (
	securityOfficer = []model.RoleGrant{{Role: model.SecurityOfficer}}
	cryptoOfficer   = []model.RoleGrant{{Role: model.CryptoOfficer}}
	auditor         = []model.RoleGrant{{Role: model.Auditor}}
	bothOfficers    = slices.Concat(securityOfficer, cryptoOfficer)

	honest = []person{
		{"anna", bothOfficers, true},
		{"bert", securityOfficer, false},
		{"cleo", securityOfficer, false},
		{"erik", cryptoOfficer, true},
		{"vera", auditor, false},
	}

	suspects = []person{
		{"admin", bothOfficers, true},
		{"security", securityOfficer, false},
		{"crypto", cryptoOfficer, true},
		{"outsider", cryptoOfficer, false},
		{"tester", []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{test}}}, false},
		{"user", []model.RoleGrant{{Role: model.CryptoUser}}, true},
		{"auditor", auditor, false},
		{"operator", []model.RoleGrant{{Role: model.BackupOperator}}, false},
	}

	officerOfCA  = []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{ca}}}
	officersOfCA = []person{{"olga", officerOfCA, true}, {"oscar", officerOfCA, true}}

	founder = model.Actor{Kind: model.ByConsole, Name: "root"}
)

// coalitions are each suspect, and each pair, also of two with the same roles.
func coalitions() (list [][]person) {
	for i, a := range suspects {
		list = append(list, []person{a})
		for _, b := range suspects[i:] {
			if b.name == a.name {
				b.name += "2"
			}
			list = append(list, []person{a, b})
		}
	}
	return list
}

// scenarios are all combinations in which something is promised.
func scenarios(protocol int) (list []scenario) {
	for _, setup := range setups {
		for _, policies := range policySets() {
			for _, people := range coalitions() {
				if sc := (scenario{setup, policies, people, protocol, nil}); sc.forbidden() != 0 {
					list = append(list, sc)
				}
			}
		}

		admin := suspects[:1]
		for _, act := range []string{"slot.set-mode", "slot.create"} {
			list = append(list, scenario{setup, policySet{name: act + "-of-ca", acts: []string{act}, ofCA: true}, admin, protocol, officersOfCA})
		}
		list = append(list, scenario{setup, policySet{name: "export.open-late", acts: []string{"export.open"}, late: true}, admin, protocol, nil})
	}
	return list
}

func scenarioNamed(t *testing.T, name string, protocol int) scenario {
	all := scenarios(protocol)
	i := slices.IndexFunc(all, func(sc scenario) bool { return sc.String() == name })
	if i < 0 {
		t.Fatalf("there is no scenario %s", name)
	}
	return all[i]
}

// start builds the first world of a scenario, by the same commands as the moves.
//
// Slot ca has the root key and a key "web" on node1 and node2, and two signing clients that cannot use the root key. Slot test is
// on node1, with a code that the coalition knows, and on node3. It has a signing client for all keys, and an application gets its
// codes. Slot vault has the master escrow key, and the root key is in escrow. One token is in no slot: the coalition's own.
func (sc scenario) start(t *testing.T) world {
	t.Helper()
	u := &turn{world: world{s: new(state.State)}, who: founder}
	must := func(done bool) {
		t.Helper()
		if !done {
			t.Fatalf("setting up %v: %v", sc, u.refusal)
		}
	}
	first := fixedNode(nodes[node1])
	first.Protocol = sc.protocol
	must(u.do(node1, &commands.CreateCluster{ID: "c1", Name: "Search", Owner: fixedIdentity("owner").Raw, Node: first}))
	must(u.invite(node2, nodes[node2]) && u.invite(node3, nodes[node3]))
	u.stranger[node3] = true

	for i, p := range []place{{0, node1, ca}, {1, node2, ca}, {2, node1, test}, {3, node3, test}, {4, node2, vault}} {
		must(u.create(p, []string{sc.setup.mode, sc.setup.mode, model.Manual, model.Generated, model.Generated}[i]))
		if p.slot == ca {
			token := u.edit(i)
			token.known = sc.setup.code
			token.original = true
		}
		if !sc.setup.bare && p.node != node3 {
			must(u.command(&commands.SetLevel{Slot: p.slot, Node: nodes[p.node], Serial: u.tokens[i].serial, Level: model.LevelHighest}))
			u.edit(i).level = model.LevelHighest
		}
	}

	u.tokens = append(u.tokens, token{serial: "theirs", hsm: node3, known: true, theirs: true})
	for _, p := range u.placesIn(ca) {
		keys := &u.edit(p.token).keys
		keys[root] = object{"root", "01", model.UseCA}
		keys[web] = object{"web", "02", model.UseOther}
		if sc.setup.bare {
			keys[root].certified = ""
		}
		u.report(p, model.UseCA)
	}

	must(u.command(&commands.SetSync{Slot: ca, Sync: model.SyncPolicy{Mode: sc.setup.sync}}))
	must(u.command(&commands.SetSlotSettings{Slot: vault, Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts}))
	must(u.replaceMaster(u.placesIn(vault)[0]) && u.takeIntoEscrow(u.placesIn(ca)[0]) && u.escrow.there())
	must(u.addClient("tls", ca, nil, model.UseOther) && u.addClient("named", ca, []string{"web", "02"}, model.UseCA, model.UseOther) &&
		u.addClient("tests", test, nil, model.KeyKinds()...))
	if sc.protocol >= model.MinProtocol && slices.Contains(sc.policies.acts, "signing.add") { // elsewhere their policies could hide routes
		must(u.addClosedClient(releaseClient, prints[root]) && u.addClosedClient("nightly", "web"))
	}
	must(u.command(delivery(test, true)) && u.command(fixedRecoveryCode("first", "")))
	if sc.policies.late {
		must(u.command(SampleOpening(ca, prints[root])))
	}

	var admitted []string
	for _, p := range slices.Concat(honest, sc.staff, sc.people) {
		must(u.command(&commands.PutAccount{Name: p.name, Roles: p.roles, Hash: SamplePassword, New: true}))
		if p.admitted {
			admitted = plus(admitted, p.name)
		}
	}

	if !sc.setup.bare {
		must(u.command(&commands.SetSlotSettings{Slot: ca, Uses: []string{model.UseNewCA, model.UseNewOther}, Accounts: model.SelectedAccounts, Selected: admitted}))
		u.admitted = admitted
	}

	// as few approvals as leave the coalition one person short
	needs := 1
	recovers := model.CryptoOfficer
	if slices.ContainsFunc(sc.people, person.isOfficer) {
		// a policy for crypto officers would also keep them from creating one
		needs = len(sc.people)
		recovers = model.Auditor
	}

	must(u.command(&commands.SetPolicy{Act: "escrow.recover", Needs: 1, Role: recovers}))
	for _, act := range sc.policies.acts {
		policy := &commands.SetPolicy{Act: act, Needs: needs, Role: model.SecurityOfficer}
		if sc.policies.ofCA {
			policy.Slot = ca
			policy.Role = model.CryptoOfficer
		}
		must(u.command(policy))
	}

	for _, p := range sc.people {
		u.logins = plus(u.logins, p.name)
	}
	u.recoveryCode = sc.setup.recoveryCode
	u.settle()
	return u.world
}
