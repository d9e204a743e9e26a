package clientpages

import (
	"slices"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/picture"
)

// PicturedPrograms returns the programs for the picture of the cluster, with the states that their list shows. If that list has several
// pages, one box without a state stands for all, because the state of a client takes a look at its keys.
func PicturedPrograms(s *situation.Situation, keys clientKeys) (list []picture.Program) {
	programs := ProgramsOf(s.State, "")
	if len(programs) > base.ObjectRows {
		all := picture.Program{Thing: picture.Thing{Name: words.Plural(len(programs), "program"), Path: base.ProgramsPath}}
		for _, p := range programs {
			all.Slots = append(all.Slots, p.Slots...)
		}
		return []picture.Program{all}
	}

	for _, p := range programs {
		t := picture.Thing{Name: p.Name, Path: p.Path}
		if row := newProgramRow(s, p, keys); row.Client != nil {
			t.Detail = "client"
			t.Mark = row.Client.Mark()
		} else {
			t.Detail = "application"
			t.Mark = row.App.worstState(s)
		}
		list = append(list, picture.Program{Thing: t, Slots: p.Slots})
	}
	return list
}

// worstState sums up an application on all nodes. Its last restart says nothing about a node that is offline.
func (a applicationRow) worstState(s *situation.Situation) words.Mark {
	var states []picture.NodeState
	for _, r := range a.Runs {
		mark := RunMark(r)
		if !s.Seen[r.Node].Answers && !slices.Contains([]string{words.Warn, words.Bad}, mark.Tone) {
			mark = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Unknown"}
		}
		states = append(states, picture.NodeState{Node: r.Node, Mark: mark})
	}
	return picture.Worst(states, words.Mark{Tone: words.Mute, Icon: "minus", Word: "Runs on no node"})
}
