package peoplecmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

func TestSummaryOfIncompleteSet(t *testing.T) {
	set := approvals.SetView{Name: "two-person", Actions: []string{"slot.create", "seat.admit", "key.destroy"}, Lacks: []string{"seat.admit"}}
	var out strings.Builder
	setSummary(set, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if !strings.HasPrefix(out.String(), "The set two-person is incomplete.") {
		t.Error(out.String())
	}
}

func TestPossibleApproversAreExplained(t *testing.T) {
	list := []approvals.PolicyView{{Policy: model.Policy{Act: "key.destroy", Needs: 2, Role: model.Auditor}, Could: 2}}
	var out strings.Builder
	policiesTable(list, "", func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if !strings.Contains(out.String(), "one person fewer is counted") {
		t.Error(out.String())
	}
}
