package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestUnfinishedJobSaysWhatIsLeft(t *testing.T) {
	const stopped = "node1 has stopped in the middle of the job “Change mode on nodes” for ca. "
	const twoLeft = stopped + "It is done on node1, and left on node2 and node3."
	on := func(seq uint64, node, act, result string) model.Entry {
		return model.Entry{Seq: seq, Node: node, Act: act, Object: "slot/ca", Result: result, Actor: model.Actor{Kind: model.ByAccount, Name: "anna"}}
	}

	const mode = model.ActSlotSetMode
	for name, c := range map[string]struct {
		answers, interrupted bool
		log                  []model.Entry
		want                 string
	}{
		"running":        {answers: true},
		"offline":        {want: twoLeft},
		"restarted":      {answers: true, interrupted: true, want: twoLeft},
		"before the job": {log: []model.Entry{on(10, "node2", mode, model.Done)}, want: twoLeft},
		"something else": {log: []model.Entry{on(11, "node2", "slot.activate", model.Done), on(12, "node3", mode, model.Failed)}, want: twoLeft},
		"one more":       {log: []model.Entry{on(11, "node2", mode, model.Done)}, want: stopped + "It is done on node1 and node2, and left on node3."},
		"completed":      {log: []model.Entry{on(11, "node2", mode, model.Done), on(12, "node3", mode, model.Done)}},
	} {
		job := acts.Unfinished{Job: "j", Act: mode, Object: "slot/ca", After: 10, Done: []string{"node1"}, Left: []string{"node2", "node3"},
			Interrupted: c.interrupted}
		v := &Situation{Node: "node2", State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}, Audit: c.log},
			Seen: map[string]acts.Seen{"node1": {Answers: c.answers, Health: acts.Health{Unfinished: []acts.Unfinished{job}}}}}

		got := ""
		for _, p := range v.jobProblems() {
			got += p.Text
		}
		if got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestUnfinishedChangeOfModeOmitsNodesThatHaveIt(t *testing.T) {
	seats := map[string]model.Seat{"node1": {Mode: model.Manual}, "node2": {Mode: model.Generated}, "node3": {Mode: model.Manual}}
	job := acts.Unfinished{Job: "j", Act: model.ActSlotSetMode, Object: "slot/ca", Done: []string{"node1"}, Left: []string{"node2", "node3"}}
	v := &Situation{Node: "node2", Seen: map[string]acts.Seen{"node1": {Health: acts.Health{Unfinished: []acts.Unfinished{job}}}},
		State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}, Slots: map[string]model.Slot{"ca": {Seats: seats}}}}

	if got := v.jobProblems(); len(got) != 1 || !strings.HasSuffix(got[0].Text, "left on node2.") {
		t.Errorf("%+v", got)
	}
}

func TestUnfinishedChangeOfLevelsFollowsTheTokens(t *testing.T) {
	seats := map[string]model.Seat{"node1": {Level: 3}, "node2": {}, "node3": {Level: 3}}
	job := acts.Unfinished{Job: "j", Act: model.ActSeatLevel, Object: "slot/ca", Done: []string{"node1"}, Left: []string{"node2", "node3"}}
	v := &Situation{Node: "node2", Seen: map[string]acts.Seen{"node1": {Health: acts.Health{Unfinished: []acts.Unfinished{job}}}},
		State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}, Slots: map[string]model.Slot{"ca": {Seats: seats}}}}

	// Somebody on node2 has set the level of node3's token.
	v.State.Audit = []model.Entry{{Seq: 1, Node: "node2", Act: model.ActSeatLevel, Object: "slot/ca", Result: model.Done}}
	if got := v.jobProblems(); len(got) != 1 || !strings.HasSuffix(got[0].Text, "left on node2.") {
		t.Errorf("%+v", got)
	}
}

func TestUnfinishedChangeOfCodeSelectsTheNodesLeft(t *testing.T) {
	v := &Situation{Node: "node2", State: &state.State{Slots: map[string]model.Slot{"ca": {}}}}
	job := acts.Unfinished{Job: "j", Act: model.ActSlotChangeCode, Object: "slot/ca", Done: []string{"node1", "node2"}, Left: []string{"node3"}}

	if p := v.unfinishedProblem("node1", job); p.Path != "/slots/ca/code?on=node3" {
		t.Errorf("the alert leads to %s", p.Path)
	}
}
