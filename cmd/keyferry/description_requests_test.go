package main

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd"
	"github.com/keyferry/keyferry/node/access/approvals"
)

func (p deployment) requireSaid(got string, parts ...string) {
	p.t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			p.t.Errorf("%q lacks %q", got, part)
		}
	}
}

// requests applies a file, and returns the requests that its changes wait for. root requires that no others wait.
func (p deployment) requests(root deployment, text string) []string {
	p.t.Helper()
	left := leftOf(p.report("apply", text))
	ids := slices.DeleteFunc(base.Each(left, func(c describecmd.Change) string { return c.Request }), func(id string) bool { return id == "" })
	waiting := base.Each(root.waiting(), func(v approvals.View) string { return v.ID })
	slices.Sort(ids)
	slices.Sort(waiting)
	if len(ids) == 0 || !slices.Equal(ids, waiting) {
		p.t.Fatalf("the requests %q wait, and the changes are %+v", waiting, left)
	}
	return ids
}

// asksAnew applies one file after the other. Each must replace all requests of the one before, and then keep its own.
func (p deployment) asksAnew(root deployment, texts ...string) {
	p.t.Helper()
	var before []string
	for _, text := range texts {
		ids := p.requests(root, text)
		if slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(before, id) }) {
			p.t.Fatalf("a request of the earlier file counts for:\n%s", text)
		}
		if r := p.report("diff", text); r.Changes[0].Action == "withdraw" || !slices.Equal(p.requests(root, text), ids) {
			p.t.Fatalf("the same file makes other requests:\n%s\n%+v", text, r)
		}
		before = ids
	}
}

// testChangedFile changes the file of an API token while its requests wait.
func (p deployment) testChangedFile(root deployment, ida *approver) {
	const bob = "[people.bob]\nroles = "
	const client = "[clients.narrow]\nslot = 'web'\n"
	const narrow = bob + "['auditor']\n" + client + "keys = ['tls']\n"
	p.asksAnew(root, bob+"['security-officer', 'crypto-officer=web']\n"+client+"all_keys = true\n",
		bob+"['auditor']\nfull_name = 'Bob'\n"+client+"keys = ['tls']\nrights = ['sign', 'decrypt']\n", narrow)

	// Another file does not touch these requests, but names them.
	p.requireSaid(strings.Join(p.report("apply", "[people.ida]\n").Notes, "\n"), "keyferry approvals withdraw "+root.waiting()[1].ID)

	root.approveAll(ida)
	r := p.report("apply", narrow)
	p.leaves(r)
	p.requireSaid(strings.Join(r.Notes, "\n"), `secret of account "bob"`, `secret of client "narrow"`)

	root.must("", "people", "reset-password", "bob", "--yes")
	root.must("", "clients", "new-code", "narrow", "--yes")
	if notes := strings.Join(p.report("diff", narrow).Notes, "\n"); strings.Contains(notes, `"bob"`) || strings.Contains(notes, `"narrow"`) {
		p.t.Errorf("after a person has got the secrets: %s", notes)
	}

	// The defaults of a new client count, too.
	const onNodes = "[clients.local]\nkind = 'on-nodes'\nslot = 'web'\nkeys = ['tls']\n"
	p.asksAnew(root, onNodes+"rights = ['sign', 'decrypt', 'rename']\n", onNodes+"days = 30\n", onNodes)
	ida.send("/approvals/"+root.waiting()[0].ID+"/reject", url.Values{"reason": {"Not now."}})

	// The file goes back to what the cluster has.
	p.asksAnew(root, client+"all_keys = true\n", client+"keys = ['tls', 'new']\n")
	p.leaves(p.report("diff", narrow), "planned: withdraw request "+root.waiting()[0].ID)
	p.converges(narrow)
	if waiting := root.waiting(); len(waiting) > 0 {
		p.t.Errorf("these still wait: %+v", waiting)
	}
	root.must("", "people", "remove", "bob", "--yes")
}

// testRequestsOfEachKind changes the file while requests under the two-person rule wait.
func (p deployment) testRequestsOfEachKind(root deployment, ida *approver) {
	const format = `[slots.first]
name = 'First %[1]d'
allow = ['new-other', 'other', 'ocsp']
sync_most = %[1]d
[people.bert]
roles = ['crypto-user=%[2]s']
[applications.proxy]
slots = ['%[2]s']
codes = 'file'
[destinations.vault]
address = '%[3]s'
[recipients.officers]
to = ['pki%[1]d@example.com']
from = 'keyferry@example.com'
smtp = '127.0.0.1:%[4]d'
`
	p.asksAnew(root, fmt.Sprintf(format, 1, "second", destinationsIn(p.dir, "nas")[0], p.base+2),
		fmt.Sprintf(format, 2, "web", destinationsIn(p.dir, "nas")[1], p.base+2))

	// Nobody withdraws the request of another caller, or takes it for their own.
	r := root.report("apply", "[people.bert]\nroles = ['security-officer']\n")
	p.leaves(r, `later: change account "bert"`)
	p.requireSaid(r.Changes[0].Reason, "of deployer with API token", "asks for something else")

	rejectAll := func() {
		for _, request := range root.waiting() {
			ida.send("/approvals/"+request.ID+"/reject", url.Values{"reason": {"Not now."}})
		}
	}
	rejectAll()

	p.asksAnew(root, "[policies.'key.destroy']\nneeds = 1\nrole = 'crypto-officer'\n", "[policies.'key.destroy']\nneeds = 1\n")
	rejectAll()

	const slot = "[slots.third]\nfor = 'online-ca'\n"
	p.requests(root, slot)
	rejectAll()
	p.leaves(p.report("diff", slot), `rejected: create slot "third"`)
	p.leaves(p.report("diff", slot+"domain = false\n"), `planned: create slot "third"`)
}
