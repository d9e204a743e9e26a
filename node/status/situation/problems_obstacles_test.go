package situation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Forcing a node is suggested only if no cause is known.
func TestCausesOfNoMajority(t *testing.T) {
	now := time.Date(2026, 12, 27, 12, 0, 0, 0, time.UTC)
	others := func(s acts.Seen) func(*Situation) {
		return func(v *Situation) {
			v.Seen["node2"] = s
			v.Seen["node3"] = s
		}
	}

	for _, c := range []struct {
		name   string
		change func(*Situation)
		kind   *Kind // of the first alert
		says   string
	}{
		{"none", func(*Situation) {}, noMajority, "can be forced"},
		{"data", others(acts.Seen{Obstacle: acts.Diverged}), dataDiffers, "The data of node1 differs from that of node2 and node3."},
		{"version", others(acts.Seen{Obstacle: acts.TooOld}), nodeTooOld, "Stop all nodes, upgrade them together"},
		{"version, and a node is off", func(v *Situation) { v.Seen["node2"] = acts.Seen{Obstacle: acts.TooOld} }, nodeTooOld, "node2 runs a version before"},
		{"own clock", others(acts.Seen{Obstacle: acts.WrongClock}), clockWrong, "The clock of node1 shows 2026-12-27 12:00 UTC"},
		{"another clock", func(v *Situation) {
			v.Seen["node2"] = acts.Seen{Obstacle: acts.WrongClock, Error: "the clock of node2 is 8 years behind that of node1"}
		}, clockWrong, "The clock of node2 is 8 years behind"},
		{"certificate", others(acts.Seen{Obstacle: acts.InvalidCertificate, Error: "it expired"}), certificateInvalid, "needs no majority"},
		{"not valid yet, alone", func(v *Situation) { v.IdentityBegins = now.Add(time.Hour) }, certificateInvalid, "Check the clock first."},
		{"expired, alone", func(v *Situation) { v.IdentityEnds["node1"] = now.Add(-time.Hour) }, certificateInvalid, "Check the clock first."},
		{"inbound", others(acts.Seen{Answers: true, Obstacle: acts.OneWay}), nodeUnreachable, "cannot connect to this node at 192.0.2.1:7443"},
		{"outbound", others(acts.Seen{Obstacle: acts.OneWay, Error: "it calls"}), nodeUnreachable, "node2 is running: it calls."},
		{"address", func(v *Situation) { v.NewAddress = "192.0.2.11:7443" }, addressChanged, "keyferry nodes locate"},
	} {
		v := &Situation{Now: now, Node: "node1", Status: cluster.Status{Voters: []string{"node1", "node2", "node3"}},
			State: &state.State{Nodes: map[string]model.Node{"node1": {PeerAddress: "192.0.2.1:7443"}, "node2": {}, "node3": {}}},
			Seen:  map[string]acts.Seen{"node1": {Answers: true}}, IdentityEnds: map[string]time.Time{}}
		c.change(v)
		alerts := v.group(slices.Concat(v.Obstacles(), v.quorumProblems(), v.nodeProblems()))
		all := ""
		for _, p := range alerts[0].Problems() {
			all += p.Text + " " + p.Remedy + " "
		}

		if len(alerts) != 1 || alerts[0].Causes[0].Kind != c.kind.Code || !strings.Contains(all, c.says) {
			t.Errorf("%s: %+v", c.name, alerts)
		}
		if strings.Contains(all, "forced") != (c.kind == noMajority) || v.Votes().Answer != 1 {
			t.Errorf("%s: %s %s", c.name, all, v.Votes())
		}
	}
}

// A node that answers, but cannot write, is no vote. It is not lost either.
func TestNodeThatCannotWrite(t *testing.T) {
	v := &Situation{Node: "node1", Status: cluster.Status{Voters: []string{"node1", "node2", "node3"}},
		State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}},
		Seen:  map[string]acts.Seen{"node1": {Answers: true}, "node2": {Answers: true, Health: acts.Health{DiskError: "frozen"}}}}
	if p := v.quorumProblems()[0]; v.Votes().Answer != 1 || !strings.Contains(p.Remedy, "Another alert") {
		t.Errorf("%s %s", v.Votes(), p.Remedy)
	}
}

func TestNodeThatSavesNoSnapshot(t *testing.T) {
	v := &Situation{Node: "node1", State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}}},
		Seen: map[string]acts.Seen{"node1": {Answers: true}, "node2": {Answers: true, Health: acts.Health{SnapshotError: "it is too large"}}}}
	list := v.nodeProblems()
	if len(list) != 1 || list[0].Text != "Node node2 cannot save a snapshot of the cluster's data: it is too large." {
		t.Errorf("the problems are %+v", list)
	}
}

func TestNoSideOfDivergenceIsHealthy(t *testing.T) {
	connected := model.Node{Status: model.Connected}
	checked := acts.Seen{Answers: true, Health: acts.Health{Findings: &acts.PeerProblems{}}}
	v := &Situation{Node: "node1", Status: cluster.Status{Quorum: true},
		State: &state.State{Nodes: map[string]model.Node{"node1": connected, "node2": connected, "node3": connected}},
		Seen:  map[string]acts.Seen{"node1": checked, "node2": checked, "node3": {Obstacle: acts.Diverged}}}
	if marks := v.NodeMarks(nil); marks["node1"] != troubled || marks["node2"] != troubled {
		t.Errorf("%+v", marks)
	}
}

func TestCloneIsReportedOnce(t *testing.T) {
	saw := acts.Seen{Answers: true, Health: acts.Health{Clones: []acts.Clone{{Node: "node1", Address: "192.0.2.9:7443"}}}}
	v := &Situation{Node: "node1", State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}},
		Seen: map[string]acts.Seen{"node2": saw, "node3": saw}}
	if list := v.cloneProblems(); len(list) != 1 || list[0].Node != "node1" || !strings.Contains(list[0].Text, "192.0.2.9:7443") {
		t.Errorf("%+v", list)
	}
}

func TestElectionIsExplained(t *testing.T) {
	v := &Situation{Node: "node1", Status: cluster.Status{Voters: []string{"node1", "node2"}},
		State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}}},
		Seen:  map[string]acts.Seen{"node1": {Answers: true}, "node2": {Answers: true}}}
	if p := v.quorumProblems(); len(p) != 1 || !strings.Contains(p[0].Remedy, "elect a leader") {
		t.Errorf("all voters answer, and there is no leader: %+v", p)
	}
}
