package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// attention is what the header counts on every page.
type attention struct {
	Alerts    int
	AlertTone string // of the worst
	Decisions int    // that wait for the person

	// Stale says why the data of all pages may be outdated. It is the only alert that pages repeat.
	Stale *situation.Problem
}

func attentionOf(v *situation.Situation, problems []situation.Problem, actor cluster.Actor) attention {
	a := attention{Decisions: approvals.WaitFor(v.State, actor, v.Now)}
	for _, p := range problems {
		if p.Severity == situation.Info || p.Passing() {
			continue
		}
		if a.Alerts++; a.Alerts == 1 {
			a.AlertTone = p.Severity
		}
	}
	if !v.Status.Quorum || v.Apart != nil {
		a.Stale = &problems[0]
	}
	return a
}

// nodeMarks returns the state of each node.
func nodeMarks(v *situation.Situation, problems []situation.Problem) map[string]words.Mark {
	marks, troubled := map[string]words.Mark{}, situation.Troubled(problems)
	for _, name := range v.Names() {
		if marks[name] = v.HealthMark(name); marks[name].Tone == "ok" && troubled[name] {
			marks[name] = situation.NeedsAttention
		}
	}
	return marks
}
