package peoplecmd

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

func TestRequestIsExplained(t *testing.T) {
	v := approvals.View{State: model.ApprovalWaiting, From: []string{"ca"},
		Requires: []model.Requirement{
			{Act: "escrow.recover", Role: model.Auditor, Has: 1, Needs: 1},
			{Act: "account.put", Officer: true, Role: model.SecurityOfficer, Needs: 1},
		},
		Access: &explain.ApprovalPreview{
			Summary:  "As crypto officer: tess",
			Sections: []explain.Section{{Title: "Keys from slot ca", Lines: []explain.Line{{Who: "tess", How: strings.Repeat("long ", 50), Before: "less"}}}},
		}}
	var out strings.Builder
	a := &base.App{Out: &out, Format: "table"}
	if err := a.Print(v, func(row func(...any)) { approvalsTable([]approvals.View{v}, row); approvalTable(v, row) }); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		"1 of 2", "tess (keys from slot ca)", "under the policy on “Recover key from escrow”", "even without a policy",
		"Keys from slot ca", "Before: less", "long\n      long",
	} {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%q is missing:\n%s", text, &out)
		}
	}
}

func TestRequestThatWaitsInVain(t *testing.T) {
	for want, v := range map[string]approvals.View{
		"outdated":           {State: model.ApprovalWaiting, Repeats: true, Has: 1, Needs: 1, Outdated: true, Stalled: "why"},
		"no longer possible": {State: model.ApprovalWaiting, Stalled: "why"},
	} {
		if got := stateOf(v) + ", " + progressOf(v); !strings.Contains(got, want) || !strings.HasSuffix(got, "0 given") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
