package main

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/node/approvals"
)

// accessByCommand asks who can use the key that pkcs11-tool has created, and the keys of a slot.
func accessByCommand(t *testing.T, d *testDemo) {
	for args, want := range map[string][]string{
		"keys access " + demoCA + " foreign": {"As crypto officer: admin", "Anyone who knows the authentication code on node1",
			"Who was told an authentication code"},
		"slots access " + demoAuto: {"Root on node1, node2 and node3", "at any time"},
	} {
		out := d.must(t, 0, "", strings.Fields(args)...)
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("%s lacks %q:\n%s", args, text, out)
			}
		}
	}
	if a := asJSON[explain.Answer](t, d, 0, "keys", "access", demoCA, "foreign"); a.Key == "" || !a.Enforced || len(a.Grants) == 0 {
		t.Errorf("as JSON: %+v", a)
	}
	d.says(t, 0, "Usage: keyferry keys access SLOT KEY", "", "keys", "access", demoCA)
	d.must(t, 0, "", "apps", "add", "former", "--slot", demoAuto)
	var out strings.Builder
	if err := newApp(strings.NewReader(""), &out, &out).run(t.Context(), []string{"apps", "remove", "former", "--socket", d.Nodes[0].Socket}); err != nil || !strings.Contains(out.String(), "keyferry slots rotate-code "+demoAuto) {
		t.Errorf("apps remove: %v\n%s", err, &out)
	}
	d.says(t, 0, "no slot", "", "slots", "access", "nowhere")
	d.says(t, 0, "no node holds a key", "", "keys", "access", demoCA, "nothing")
}

func TestRequestIsExplained(t *testing.T) {
	v := approvals.View{State: cluster.ApprovalWaiting, From: []string{"ca"},
		Requires: []cluster.Requirement{{Act: "escrow.recover", Role: cluster.Auditor, Has: 1, Needs: 1}, {Act: "account.put", Officer: true, Role: cluster.SecurityOfficer, Needs: 1}},
		Access:   &explain.Outlook{Summary: "As crypto officer: tess", Sections: []explain.Section{{Title: "Keys from slot ca", Lines: []explain.Line{{Who: "tess", How: strings.Repeat("long ", 50), Before: "less"}}}}}}
	var out strings.Builder
	a := &app{out: &out, format: "table"}
	if err := a.print(v, func(row func(...any)) { approvalsTable([]approvals.View{v}, row); approvalTable(v, row) }); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"1 of 2", "tess (keys from slot ca)", "under the policy on “Recover key from escrow”", "even without a policy", "Keys from slot ca", "Before: less", "long\n      long"} {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%q is missing:\n%s", text, &out)
		}
	}
}

func TestRequestThatWaitsInVain(t *testing.T) {
	for want, v := range map[string]approvals.View{
		"outdated":           {State: cluster.ApprovalWaiting, Repeats: true, Has: 1, Needs: 1, Outdated: true, Stalled: "why"},
		"no longer possible": {State: cluster.ApprovalWaiting, Stalled: "why"},
	} {
		if got := stateOf(v) + ", " + progressOf(v); !strings.Contains(got, want) || !strings.HasSuffix(got, "0 given") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
