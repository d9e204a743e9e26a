package recovery

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// TestRemains checks which node may be forced to continue alone, and what the preview says.
func TestRemains(t *testing.T) {
	held := func(keys ...string) model.Inventory {
		i := model.Inventory{}
		for _, k := range keys {
			i = i.WithKey(k, model.Held{Fingerprint: k})
		}
		return i
	}

	s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}, "node4": {}, "node5": {}},
		Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{"node1": {}, "node2": {}, "node3": {}}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {"node1": held("a"), "node2": held("a", "b"), "node3": held("b", "c")}}}
	voters := []string{"node1", "node2", "node3", "node4", "node5"}
	at := func(term, index uint64, answers bool) acts.Seen {
		return acts.Seen{Answers: answers, Health: acts.Health{Reach: cluster.Reach{Term: term, Index: index}}}
	}

	const sentence = "FORCE NODE1 TO RULE WITHOUT NODE2 AND NODE3 AND NODE4 AND NODE5"
	for name, c := range map[string]struct {
		quorum   bool
		seen     map[string]acts.Seen
		sentence string
		behind   bool
		says     string // empty: it is forced
	}{
		"alone":         {false, nil, sentence, false, ""},
		"more blanks":   {false, nil, " " + strings.ReplaceAll(sentence, " ", "  ") + "\n", false, ""},
		"small letters": {false, nil, strings.ToLower(sentence), false, "exactly as shown"},
		"another node":  {false, nil, strings.Replace(sentence, "NODE1", "NODE2", 1), false, "exactly as shown"},
		"nothing":       {false, nil, "", false, "exactly as shown"},
		"a majority":    {true, nil, sentence, true, "has its majority"},
		"a majority runs, with an old version": {false, map[string]acts.Seen{"node2": {Obstacle: acts.TooOld}, "node3": {Obstacle: acts.TooOld}},
			sentence, true, "nothing was done"},
		"a minority runs, with an old version": {false, map[string]acts.Seen{"node2": {Obstacle: acts.TooOld}}, sentence, true, "node2 is not lost"},
		"a majority answers": {false, map[string]acts.Seen{"node2": at(1, 1, true), "node3": at(1, 1, true)}, sentence, true,
			"a majority of the nodes is online"},
		"one of that majority has lost its log": {false, map[string]acts.Seen{"node2": at(1, 1, true), "node3": at(0, 0, true)}, sentence, true,
			"stop the daemon of the repaired node"},
		"and is stopped":                {false, map[string]acts.Seen{"node2": at(1, 1, true), "node3": at(0, 0, false)}, sentence, false, ""},
		"another knows as much":         {false, map[string]acts.Seen{"node2": at(3, 100, true)}, sentence, false, ""},
		"another knows more":            {false, map[string]acts.Seen{"node2": at(3, 101, true)}, sentence, false, "node2 is online, too, and has newer data"},
		"and may":                       {false, map[string]acts.Seen{"node2": at(3, 101, true)}, sentence, true, ""},
		"a later term counts more":      {false, map[string]acts.Seen{"node2": at(4, 7, true)}, sentence, false, "node2 is online, too, and has newer data"},
		"one that is gone knows more":   {false, map[string]acts.Seen{"node3": at(9, 900, false)}, sentence, false, ""},
		"an earlier term, more entries": {false, map[string]acts.Seen{"node2": at(2, 900, true)}, sentence, false, ""},
	} {
		v := remains(s, cluster.Status{Quorum: c.quorum, Voters: voters}, "node1", cluster.Reach{Term: 3, Index: 100}, c.seen)
		if err := v.checkForce(c.sentence, c.behind); (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %v", name, err)
		}
		if len(v.Lost) != 2 || len(v.Lost[0].Nodes) != 2 || v.Nodes[1].Alone != 1 || v.Nodes[2].Alone != 2 || v.Nodes[1].Keys != 2 {
			t.Errorf("%s: keys %+v", name, v.Lost)
		}
		v.Needs = 1
		if v.checkForce(sentence, true) == nil {
			t.Errorf("%s: without the agreement of others", name)
		}
	}
}

// The last member of a cluster can be forced if Raft still needs the vote of a node that was removed.
func TestRemainsOfRemovedVoter(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"node2": {Name: "node2"}}}
	v := remains(s, cluster.Status{Voters: []string{"node1", "node2"}}, "node2", cluster.Reach{}, nil)
	if v.Obstacle != "" || v.Sentence != "FORCE NODE2 TO RULE WITHOUT NODE1" {
		t.Errorf("got %q, %q", v.Obstacle, v.Sentence)
	}
	if v := remains(s, cluster.Status{Voters: []string{"node2"}}, "node2", cluster.Reach{}, nil); v.Obstacle == "" {
		t.Error("the only voter can be forced")
	}
}
