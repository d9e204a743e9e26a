package situation

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// duringUpgrade returns the situation of the upgraded node1, which has a majority, while node2 has last run a protocol.
func duringUpgrade(protocol int) *Situation {
	nodes := map[string]model.Node{"node1": {Protocol: model.Protocol}, "node2": {Protocol: protocol}}
	return &Situation{Node: "node1", Status: cluster.Status{Quorum: true}, State: &state.State{Nodes: nodes},
		Seen: map[string]acts.Seen{"node1": {Answers: true}}}
}

func TestUpgradeProblem(t *testing.T) {
	for _, c := range []struct {
		protocol         int
		severity, remedy string
		current          bool
	}{
		{model.MinProtocol, Warn, "Everything works as before.", true},
		{model.MinProtocol - 1, Bad, "Nothing can be changed", false},
	} {
		v := duringUpgrade(c.protocol)
		if p := v.upgradeProblems()[0]; p.Severity != c.severity || !strings.HasPrefix(p.Remedy, c.remedy) || v.Current() != c.current {
			t.Errorf("protocol %d: %+v; current: %t", c.protocol, p, v.Current())
		}
	}
}

func TestReportsThatAwaitAnUpgrade(t *testing.T) {
	refusal := model.Errorf(model.Upgrade, "nothing can be changed")
	for _, c := range []struct {
		name     string
		protocol int
		err      error
		problems int
	}{
		{"the cluster takes no commands", model.MinProtocol - 1, refusal, 0},
		{"the upgrade has just ended", model.Protocol, refusal, 0},
		{"a rolling upgrade", model.MinProtocol, refusal, 2},
		{"another cause", model.MinProtocol - 1, model.Errorf(model.Invalid, "it is too long"), 2},
	} {
		var overdue acts.OverdueList
		overdue.Tried(acts.DueSlot, "ca", c.err)
		overdue.Tried(acts.DueAudit, "", c.err)

		v := duringUpgrade(c.protocol)
		v.Seen["node1"] = acts.Seen{Answers: true, Health: acts.Health{Overdue: overdue.All()}}
		if list := v.reportProblems(); len(list) != c.problems {
			t.Errorf("%s: %+v", c.name, list)
		}
	}
}

func TestEffectsOfAnUpgrade(t *testing.T) {
	effects := []Problem{backupFails.problem("node1", "nas"), stateNotBackedUp.problem("", ""), importFails.problem("node1", ""), keysMissing.problem("", "")}

	v := duringUpgrade(model.MinProtocol - 1)
	if alerts := v.group(slices.Concat(v.upgradeProblems(), effects)); len(alerts) != 1 || alerts[0].Causes[0].Kind != upgrading.Code {
		t.Errorf("while the cluster takes no commands: %+v", alerts)
	}

	v.Seen["node2"] = acts.Seen{Obstacle: acts.TooOld}
	if alerts := v.group(slices.Concat(v.Obstacles(), v.upgradeProblems(), effects)); len(alerts) != 1 || alerts[0].Causes[0].Kind != nodeTooOld.Code {
		t.Errorf("while the old node runs: %+v", alerts)
	}

	v = duringUpgrade(model.MinProtocol)
	if alerts := v.group(slices.Concat(v.upgradeProblems(), effects)); slices.ContainsFunc(alerts, func(a Alert) bool {
		return a.Causes[0].Kind == upgrading.Code && len(a.Effects) > 0
	}) {
		t.Errorf("during a rolling upgrade: %+v", alerts)
	}
}

// The first node that is upgraded cannot record its version.
func TestVersionsWithoutMajority(t *testing.T) {
	old := model.Node{Version: "v1.1.0", Protocol: model.MinProtocol - 1}
	v := &Situation{Node: "node1", State: &state.State{Nodes: map[string]model.Node{"node1": old, "node2": old}},
		Seen: map[string]acts.Seen{"node1": {Answers: true, Health: acts.Health{Version: "v1.3.0"}}, "node2": {Obstacle: acts.TooOld}}}

	if v.Version("node1") != "v1.3.0" || v.IsOlder("node1") {
		t.Errorf("node1 has %s; older: %t", v.Version("node1"), v.IsOlder("node1"))
	}
	if v.Version("node2") != "v1.1.0" || !v.IsOlder("node2") {
		t.Errorf("node2 has %s; older: %t", v.Version("node2"), v.IsOlder("node2"))
	}
}
