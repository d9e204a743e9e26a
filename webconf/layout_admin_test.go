package webconf

import (
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// waitsFor is the error of an action that others have to approve.
func waitsFor(text string) error {
	return &model.Error{Code: model.NeedsApproval, Message: text, Approval: "abc"}
}

// withSetInForce returns the page of policies with the first set switched on, and the second ready to be.
func withSetInForce(s *state.State, policies []approvals.PolicyView, text string) peoplepages.PoliciesView {
	v := peoplepages.NewPoliciesView(s, nil, "")
	for i := range v.Sets {
		v.Sets[i].Problem = ""
		v.Sets[i].Approvers = []string{"anna", text}
	}

	v.Sets[0].InForce = true
	v.Sets[0].MayLeave = true
	v.Nearest = v.Sets[0].SetView
	v.Differences = []string{text}
	v.OfSet = policies
	return v
}

// adminPages are those of applications, nodes, people, policies and the audit log.
func adminPages(v *situation.Situation, text string) []base.Page {
	policies := []approvals.PolicyView{
		{Policy: model.Policy{Act: "sync.build", Needs: 2, Role: model.SecurityOfficer, Signed: true, Set: v.Now, By: "account/" + text}, Could: 3},
		{Policy: model.Policy{Act: text, Needs: 1, Role: text}, Could: 1},
	}
	invitation := node.Invitation{Code: "AAAA-BBBB", Fingerprint: "AA:BB", Address: "node1:1", Expires: v.Now, Seconds: 3600}
	waiting := node.Invitation{Code: "AAAA-BBBB", Fingerprint: "AA:BB", Address: text, Node: "node4", Seconds: 5400,
		Certified: true, OwnerOffline: true, Cluster: text}
	return slices.Concat(applicationPages(v, text), peoplePages(v, text), []base.Page{
		clusterPageOf(v),
		nodepages.InvitationPage(invitation, nil), nodepages.InvitationPage(waiting, waitsFor(text)),
		nodepages.PlainRemoval.PageOf(v, coverage.Theft{Losses: coverage.Losses{Node: "node2", Member: true, Owner: true, Alone: 1}}, failed("remove", text)),
		{Name: "renew", Title: "Renew", Nav: "/identity", Data: nodepages.RenewView{Holders: []string{text}}},
		{Name: "renew", Title: "Renew", Nav: "/identity", Form: failed("renew", text), Data: nodepages.RenewView{}},
		{Name: "policies", Title: "Policies", Nav: "/policies", Data: peoplepages.NewPoliciesView(v.State, nil, "")},
		{Name: "policies", Title: "Policies", Nav: "/policies", Data: peoplepages.NewPoliciesView(v.State, policies, "")},
		{Name: "policies", Title: "Policies", Nav: "/policies", Data: withSetInForce(v.State, policies, text)},
		{Name: "audit", Title: "Audit log", Nav: "/audit", Data: auditpages.NewAuditView(v, auditlog.Filter{}, 0, coveringOf(nil))},
		{
			Name:  "audit",
			Title: "Audit log",
			Nav:   "/audit",
			Data:  auditpages.NewAuditView(v, auditlog.Filter{Result: "failed", Text: text, Who: text, Since: v.Now, Alerts: true}, 1000, coveringOf(errors.New(text))),
		},
	})
}

func applicationPages(v *situation.Situation, text string) []base.Page {
	list := []base.Page{
		clientpages.ProgramsPageOf(v, listing.Request{}, "", fixedKeys{}),
		clientpages.ApplicationFormOf(v, nil, node.RestartTargets{}, base.NewForm("app", nil)),
		clientpages.ApplicationFormOf(v, nil, node.RestartTargets{}, failed("app", text)),
	}
	for _, name := range slices.Sorted(maps.Keys(v.State.Apps))[:min(1, len(v.State.Apps))] {
		a := v.State.Apps[name]
		files := []apps.CodeFile{{Slot: text, Path: text, URI: text, There: true}, {Slot: "b", URI: text, Problem: text}}
		targets := node.RestartTargets{Dir: text, Units: []string{text}, Codes: text, Kubernetes: []string{text}, Webhooks: []string{text}}
		list = append(list, clientpages.ApplicationPageOf(v, a, files, errors.New(text)),
			clientpages.ApplicationFormOf(v, &a, targets, clientpages.ApplicationValues(a)), clientpages.RemoveApplicationDialog(a).Page(failed("remove", text)))
	}
	return list
}

func peoplePages(v *situation.Situation, text string) []base.Page {
	people := []people.Person{
		{
			Name:      "alice",
			FullName:  text,
			Factors:   []string{"totp", "passkey", "certificate"},
			LockedOn:  []string{text},
			Roles:     []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}},
			Created:   v.Now,
			By:        "console/" + text,
			LastLogin: v.Now,
		},
		{
			Name:       "otto",
			FullName:   text,
			Roles:      []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{text, "Slot01"}}},
			Created:    v.Now,
			By:         "account/alice",
			MustChange: true,
		},
		{Name: "berta", Roles: []model.RoleGrant{}, Created: v.Now, By: "account/alice"},
		{Name: "paula", Roles: []model.RoleGrant{{Role: model.Auditor, Group: text}}, Created: v.Now, By: "account/alice",
			Company: &people.CompanyAccount{Issuer: text, Subject: text}},
		{Name: "dora", Disabled: true, Created: v.Now, By: "account/alice"},
	}
	list := []base.Page{
		peoplepages.PeoplePageOf(listing.Request{}, people, "alice", true),
		peoplepages.PersonFormOf(v, nil, "alice", failed("person", text)),
		peoplepages.TemporaryPasswordPage(text, "secret", waitsFor(text)),
		peoplepages.LinkPage(text, "https://node1.example/login/link?code=secret", text, nil),
		peoplepages.ProviderPageOf(peoplepages.ProviderView{}, peoplepages.ProviderForm(model.Provider{})),
		peoplepages.ProviderPageOf(peoplepages.ProviderView{Allowed: []string{text}, ProviderStatus: outbound.ProviderStatus{
			Provider: model.Provider{Issuer: text}, RedirectAddresses: []string{text}, SecretExposed: true}}, failed("provider", text)),
	}
	for _, p := range people {
		list = append(list, base.Page{Name: "person", Title: "Account", Nav: "/people", Data: peoplepages.NewPersonRow(p, "alice")},
			peoplepages.PersonFormOf(v, &p, "alice", peoplepages.PersonForm(p)))
	}
	return list
}
