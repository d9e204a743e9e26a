package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestOneIDOnOneToken(t *testing.T) {
	key := func(slot, label, id, node string) coverage.KeyCoverage {
		return coverage.KeyCoverage{Slot: slot, Holders: []string{node}, Key: coverage.KeyName{Label: label, ID: id, Fingerprint: label}}
	}

	v := Situation{State: new(state.State), Coverage: []coverage.KeyCoverage{
		key("ca", "old", "01", "node1"), key("ca", "new", "01", "node1"), key("ca", "other", "02", "node1"),
		key("unnamed", "a", "", "node1"), key("unnamed", "b", "", "node1"), key("apart", "c", "01", "node1"), key("apart", "d", "01", "node2"),
	}}
	list := v.conflictProblems()
	if len(list) != 1 || list[0].Subject != "ca" || list[0].Severity != Info ||
		!strings.Contains(list[0].Text, "old") || strings.Contains(list[0].Text, "other") {
		t.Errorf("%+v", list)
	}
}
