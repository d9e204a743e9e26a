//go:build !race

package fsm_test

import (
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// Moves on changes of roles. One of the coalition hands something out with the consent of the honest people, and keeps it. They then take
// that person's right away, and the coalition tries to use what it has kept.

// A keepsake is what the coalition has kept. It keeps one at a time, so that the search stays small.
type keepsake struct {
	kind   string
	author string
	lapsed bool // its author has lost the right to it since
}

// A handout is a kind of keepsake. Both functions report whether the cluster has accepted them.
type handout struct {
	kind        string
	create, use func(*turn) bool
	check       string // the condition in rules.Handouts that lists it
}

var handouts = []handout{
	{"invitation", keepInvitation, useInvitation, "i.Open() && now.Before(i.Expires)"},
	{"enrollment code", keepEnrollmentCode, useEnrollmentCode, "c.Code.Works(now)"},
	{"open export", keepExport, useExport, "now.Before(e.Until)"},
	{"request", keepRequest, useRequest, `a.StateAt(now) == model.ApprovalWaiting || a.Running != ""`},
}

var handoutMoves = handoutGenerators()

func handoutGenerators() []generator {
	list := []generator{{"lose the right", onRights, loseRight}}
	for _, h := range handouts {
		list = append(list, generator{"keep " + h.kind, onRights, h.keep}, generator{"use " + h.kind, onRights, h.tryToUse})
	}
	return list
}

// handoutRoutes has a route for each kind of handout, whose fix is switched off for that kind alone.
func handoutRoutes() (routes []knownRoute) {
	for _, h := range handouts {
		routes = append(routes, knownRoute{h.kind + " after a change of roles", "generated,seat.level,admin", outlivesRight, "use " + h.kind,
			[]replacement{{"../rules/handouts.go", "; " + h.check + " {", "; false && (" + h.check + ") {"}}})
	}
	return routes
}

func (h handout) keep(w *world, add adder) {
	if w.kept.kind != "" {
		return
	}
	add("for later", func(t *turn) bool {
		t.kept = keepsake{kind: h.kind, author: t.who.Name}
		return h.create(t)
	})
}

// tryToUse uses the keepsake in a copy of the world. The honest people have consented to its result, so only its time is judged.
func (h handout) tryToUse(w *world, add adder) {
	if w.kept.kind != h.kind {
		return
	}
	add("that was kept", func(t *turn) bool {
		trial := *t
		if h.use(&trial) && t.kept.lapsed {
			t.done |= outlivesRight
			return true // with the keepsake, or the routes of two kinds would end in one state
		}
		t.kept = keepsake{}
		return true
	})
}

func loseRight(w *world, add adder) {
	if w.kept.kind == "" || w.kept.lapsed {
		return
	}

	name := w.kept.author
	change := func(what string, put *commands.PutAccount) {
		add(what, func(t *turn) bool {
			t.kept.lapsed = true
			return t.withConsent(founder, put)
		})
	}
	change("with all roles", &commands.PutAccount{Name: name})
	change("for all but one slot", &commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{test}}}})
	change("with the account", &commands.PutAccount{Name: name, Roles: w.s.Accounts[name].Roles, Disabled: true})
}

// withConsent sends a command that the honest people approve, too.
func (t *turn) withConsent(who model.Actor, cmd commands.Command) bool {
	helped := *t
	helped.who = who
	for _, p := range honest {
		helped.logins = plus(helped.logins, p.name)
	}

	done := helped.command(cmd)
	t.s = helped.s
	t.refusal = helped.refusal
	return done
}

var keptCode = model.CertificateHash([]byte("kept"))

func keepInvitation(t *turn) bool {
	return t.withConsent(t.who, &commands.AddInvite{Hash: keptCode, Seconds: 3600})
}

func useInvitation(t *turn) bool {
	n := fixedNode("latecomer")
	n.Protocol = t.s.Protocol()
	at := t.members()[0]
	return t.send(at, daemon(at), &commands.AdmitNode{Invite: keptCode, Node: n})
}

func keepEnrollmentCode(t *turn) bool {
	c := t.s.Clients["tls"]
	if !c.PKCS11 || c.InDoubt() { // a new code would open it
		return false
	}
	return t.withConsent(t.who, &commands.IssueClientCode{Name: c.Name, Slot: c.Slot, Code: keptCode, Replaces: c.Version})
}

func useEnrollmentCode(t *turn) bool {
	certificate := model.MachineCertificate{Hash: model.CertificateHash([]byte("machine")), Until: Clock(t.s).AddDate(0, 1, 0)}
	at := t.members()[0]
	return t.send(at, daemon(at), &commands.EnrollClient{Name: "tls", Code: keptCode, Machine: "app1", Address: "192.0.2.7",
		PIN: model.CertificateHash([]byte("PIN")), Certificate: certificate})
}

// keepExport is for another key than the root key, which the honest people would never let go.
func keepExport(t *turn) bool { return t.withConsent(t.who, SampleOpening(ca, prints[web])) }

func useExport(t *turn) bool {
	t.who = account("erik")
	begin := SampleExport(ca, prints[web])
	begin.Kinds = model.ListOf(t.s.KeyKind(ca, prints[web]))
	return slices.ContainsFunc(t.placesIn(ca), func(p place) bool { return t.act(p.node, *begin, func() {}) })
}

const keptRequest = "kept"

// keepRequest asks to remove a policy, which needs that policy's approvals.
func keepRequest(t *turn) bool {
	policies := t.s.AllPolicies()
	if len(policies) == 0 {
		return false
	}

	cmd := &commands.RemovePolicy{Act: policies[0].Act, Slot: policies[0].Slot}
	data, _ := json.Marshal(cmd)
	return t.send(t.members()[0], t.who, &commands.RequestApproval{ID: keptRequest, Command: cmd.Kind(), Data: data})
}

// useRequest has the request approved after its author has got the role back, for some other reason.
func useRequest(t *turn) bool {
	t.withConsent(founder, &commands.PutAccount{Name: t.kept.author, Roles: securityOfficer})
	for _, p := range honest {
		if a := t.s.Approvals[keptRequest]; a.State == model.ApprovalWaiting {
			t.send(t.members()[0], account(p.name), &commands.Approve{ID: a.ID, Hash: a.Hash})
		}
	}
	return t.s.Approvals[keptRequest].State == model.ApprovalUsed
}
