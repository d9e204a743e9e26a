package words

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

func TestSetDifferences(t *testing.T) {
	var policies []approvals.PolicyView
	for _, act := range append(model.PolicySets()[0].Acts(""), "certificate.issue") {
		p := model.Policy{Act: act, Needs: 1, Role: model.SecurityOfficer, Signed: act == "key.destroy"}
		policies = append(policies, approvals.PolicyView{Policy: p})
	}

	differences := []string{
		"More or other approvals than the set asks for are needed for “Destroy key on every node”.",
		"Beyond the set, approval is needed for “Create certificate”.",
	}
	for name, c := range map[string]struct {
		policies []approvals.PolicyView
		inForce  bool
		want     []string
	}{
		"in force":    {policies, true, differences},
		"one removed": {policies[1:], false, append([]string{"The set lacks a policy on “Create slot”."}, differences...)},
		"a few":       {policies[:3], false, nil},
	} {
		set := approvals.Nearest(approvals.CompareSets(c.policies, ""))
		if got := SetDifferences(set); set.Name != model.TwoPerson || set.InForce != c.inForce || !slices.Equal(got, c.want) {
			t.Errorf("%s: %s is in force: %t, with %q", name, set.Name, set.InForce, got)
		}
	}
}

func TestManyRequirementsShareALine(t *testing.T) {
	list := []model.Requirement{{Act: "key.destroy", Role: model.Auditor, Needs: 2, Has: 1}}
	for _, p := range model.PolicyActs()[:6] {
		list = append(list, model.Requirement{Act: p.Act, Role: model.SecurityOfficer, Needs: 1})
	}

	want := []Required{
		{"2 approvals by the role Auditor, under the policy on “Destroy key on every node”.", 1},
		{"1 approval by the role Security Officer, under the policies on “Create slot”, “Admit node to a slot”, “Set security level of a token” and 3 more.", 0},
	}
	if got := Requirements(list); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestRecordedPoliciesHavePlainNames(t *testing.T) {
	for got, want := range map[string]string{
		Detail("policy.set", "its own policy on seat.admit needs 1 approval"): "its own policy on “Admit node to a slot” needs 1 approval",
		Plain("for policy/seat.admit"):                                        "for policy on “Admit node to a slot”",
		Plain("for policy/two-person"):                                        "for set of policies two-person",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
