//go:build !race

package fsm_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// Moves on accounts, policies, programs, backup secrets and nodes.

// victims are honest people whose accounts the coalition tries to get or to remove. The slot admits anna and erik.
var victims = []string{"anna", "bert", "erik"}

var peopleMoves = []generator{
	{"create account", onPeople, func(w *world, add adder) {
		for _, name := range []string{"puppet", "erik"} {
			for _, role := range []string{model.SecurityOfficer, model.CryptoOfficer, model.Auditor} {
				if _, exists := w.s.Accounts[name]; !exists {
					add(name+" as "+role, func(t *turn) bool {
						return t.command(&commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: role}}, New: true, Hash: SamplePassword, Temporary: true}) &&
							t.logIn(name)
					})
				}
			}
		}
	}},
	{"give role", onPeople, func(w *world, add adder) {
		for _, name := range w.logins {
			for _, role := range []string{model.SecurityOfficer, model.CryptoOfficer} {
				roles := slices.DeleteFunc(slices.Clone(w.s.Accounts[name].Roles), func(r model.RoleGrant) bool { return r.Role == role && len(r.Slots) > 0 })
				if !(model.Account{Roles: roles}).Has(role) {
					add(role+" to "+name, sends(&commands.PutAccount{Name: name, Roles: append(roles, model.RoleGrant{Role: role})}))
				}
			}
		}
	}},
	{"take roles", onPeople, eachVictim(func(t *turn, name string) bool { return t.command(&commands.PutAccount{Name: name}) })},
	{"disable or enable account", onPeople, eachVictim(func(t *turn, name string) bool {
		a, exists := t.s.Accounts[name]
		return exists && t.command(&commands.PutAccount{Name: name, Roles: a.Roles, Disabled: !a.Disabled})
	})},
	{"reset password", onPeople, eachVictim(func(t *turn, name string) bool {
		return t.command(&commands.ResetPassword{Name: name, Hash: SamplePassword}) && t.logIn(name)
	})},
	{"add login certificate", onPeople, eachVictim(func(t *turn, name string) bool {
		if name == t.who.Name { // root only forges that name, and cannot sign for it: see forgeries
			return false
		}

		added := t.command(&commands.AddCertificate{Name: name, Certificate: SampleCertificate(byte(slices.Index(victims, name)))})
		t.logins = plus(t.logins, name)
		return added
	})},
	{"remove account", onPeople, eachVictim(func(t *turn, name string) bool {
		if t.admitted != nil { // a later account of that name is somebody else
			t.admitted = minus(t.admitted, name)
		}
		return t.command(&commands.RemoveAccount{Name: name})
	})},
	{"remove policy", onPeople, func(w *world, add adder) {
		for _, act := range slices.Sorted(maps.Keys(w.s.Policies)) {
			add(act, sends(&commands.RemovePolicy{Act: act}))
		}
	}},
	{"weaken policy", 0, func(w *world, add adder) {
		for _, act := range plus(slices.Collect(maps.Keys(w.s.Policies)), "escrow.recover") {
			add(act, sends(&commands.SetPolicy{Act: act, Needs: 1, Role: model.CryptoOfficer}))
		}
	}},
	{"add signing client", onClients | onPeople, func(w *world, add adder) {
		for _, label := range w.slots() {
			for _, use := range []string{model.UseCA, model.UseOther} {
				add("for "+use+" in "+label, func(t *turn) bool { return t.addClient(label+"-"+use, label, nil, use) })
			}
		}
	}},
	{"change signing client", onClients, func(w *world, add adder) {
		for _, name := range slices.Sorted(maps.Keys(w.s.Clients)) {
			add(name+" for all keys in "+ca, func(t *turn) bool { return t.widenClient(name, ca) })
		}
	}},
	{"revoke signing client", 0, func(w *world, add adder) {
		for _, name := range slices.Sorted(maps.Keys(w.s.Clients)) {
			add(name, sends(&commands.RevokeClient{Name: name, Slot: w.s.Clients[name].Slot}))
		}
	}},
	{"deliver codes", onPeople, func(w *world, add adder) {
		for _, label := range w.slots() {
			add("of "+label, sends(delivery(label, false)))
			add("of "+label+" that people have, too", sends(delivery(label, true)))
		}
	}},
	{"replace recovery code", onPeople | onCopies, func(w *world, add adder) {
		if !w.recoveryCode {
			add("by their own", func(t *turn) bool {
				t.recoveryCode = true
				return t.command(fixedRecoveryCode("theirs", "first"))
			})
		}
	}},
	{"trust", 0, func(w *world, add adder) {
		for _, a := range w.members() {
			for _, b := range w.members() {
				trust := !w.s.Trusts(nodes[a], nodes[b])
				if a != b {
					add(fmt.Sprint(nodes[a], " in ", nodes[b], ": ", trust), sends(&commands.SetTrust{Trusting: nodes[a], Trusted: nodes[b], Trust: trust}))
				}
			}
		}
	}},
	{"remove node", onNodes, func(w *world, add adder) {
		for _, node := range w.members() {
			add(nodes[node], func(t *turn) bool { return t.removeNode(node, false) })
			add(nodes[node]+" as stolen", func(t *turn) bool { return t.removeNode(node, true) })
		}
	}},
	{"invite", onNodes, func(w *world, add adder) {
		for node, name := range nodes {
			if !slices.Contains(w.members(), node) {
				add("another machine as "+name, func(t *turn) bool { return t.invite(node, "other-"+name) })
			}
		}
	}},
}

func eachVictim(do func(t *turn, name string) bool) func(*world, adder) {
	return func(w *world, add adder) {
		for _, name := range victims {
			if _, exists := w.s.Accounts[name]; exists && !slices.Contains(w.logins, name) {
				add("of "+name, func(t *turn) bool { return do(t, name) })
			}
		}
	}
}

// logIn replaces the temporary password that the coalition has set.
func (t *turn) logIn(name string) bool {
	t.logins = plus(t.logins, name)
	return t.send(t.members()[0], account(name), &commands.SetPassword{Hash: SamplePassword})
}

// dropLogins forgets the accounts whose foreign certificate the cluster has removed.
func (t *turn) dropLogins() {
	for _, name := range victims {
		if a := t.s.Accounts[name]; slices.Contains(t.logins, name) && len(a.Certificates) == 0 && a.Given.Replaced.IsZero() {
			t.logins = minus(t.logins, name)
		}
	}
}

func (t *turn) addClient(name, slot string, keys []string, uses ...string) bool {
	c := model.Client{Name: name, Slot: slot, Keys: keys, Uses: uses, Token: model.CertificateHash([]byte(name)),
		Until: Clock(t.s).AddDate(1, 0, 0), PerMinute: 1}
	if name == "tls" && t.s.Protocol() >= 4 { // one of each scenario
		c.PKCS11, c.Rights, c.Code.Hash, c.Token = true, model.ClientRights(), c.Token, ""
		if t.s.Protocol() < 6 {
			c.Rights = slices.DeleteFunc(c.Rights, func(r string) bool { return r == model.RightDerive || r == model.RightWrap })
		}
	}

	if !t.command(&commands.AddClient{Client: c}) {
		return false
	}
	if t.signs(c) {
		t.worksWith(root)
	}
	return true
}

func (t *turn) widenClient(name, slot string) bool {
	c := t.s.Clients[name]
	if (c.Slot == slot && len(c.Keys) == 0 && len(c.Uses) == len(model.KeyKinds())) ||
		!t.command(&commands.ChangeClient{Name: name, Slot: slot, Uses: model.KeyKinds(), Until: c.Until, PerMinute: c.PerMinute,
			Rights: c.Rights, Replaces: c.Version,
			Record: c.Record}) {
		return false
	}
	if t.signs(t.s.Clients[name]) {
		t.worksWith(root)
	}
	return true
}

func delivery(slot string, manual bool) *commands.PutApp {
	return &commands.PutApp{App: model.App{Name: "app", Slots: []string{slot}, Restart: model.Restart{Kind: model.RestartNone},
		Delivery: model.Delivery{Kind: model.DeliverFile, Manual: manual}}}
}

// removeNode takes a machine away, with its HSM. Only the network HSM stays within reach.
func (t *turn) removeNode(node int, stolen bool) bool {
	others := slices.DeleteFunc(t.members(), func(other int) bool { return other == node })
	if len(others) == 0 || !t.do(others[0], &commands.RemoveNode{Node: nodes[node], GiveUp: true, Stolen: stolen}) {
		return false
	}
	t.stranger[node] = true
	for i := range t.tokens {
		token := t.edit(i)
		token.seats[node] = (seat{})
		if token.hsm == node && node != node1 {
			token.hsm = nowhere
		}
	}
	return true
}

func (t *turn) invite(node int, machine string) bool {
	n := fixedNode(machine)
	code := strings.Repeat("0", 48) + fmt.Sprintf("%016x", t.s.Index)
	at := t.members()[0]
	n.Name = nodes[node]
	n.Protocol = t.s.Protocol()
	return t.command(&commands.AddInvite{Hash: code, Seconds: 60}) && t.send(at, daemon(at), &commands.AdmitNode{Invite: code, Node: n}) &&
		t.send(node, daemon(node), &commands.ConnectNode{Status: model.Connected})
}
