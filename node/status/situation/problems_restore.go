package situation

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports a restore of the cluster that is not finished.

var restoreUnfinished = define(Kind{Code: "restore_unfinished", severity: Warn, link: openChecklist,
	Says: "The restore is not finished."})

// restoreProblems returns one problem for all open items of the checklist after a restore.
func (v *Situation) restoreProblems() []Problem {
	if !v.State.Unfinished() {
		return nil
	}

	var running []string
	for name, m := range v.Modules {
		if m.Up {
			running = append(running, name)
		}
	}

	l := checklist.Of(v.State, running)
	if l.Open == 0 {
		return nil
	}

	p := restoreUnfinished.problem("", "").
		withText("The restore is not finished: %s of its checklist %s open.", words.Plural(l.Open, "item"), words.Are(l.Open))
	for _, item := range l.Items {
		if item.State == checklist.Open && !item.Needs(checklist.Wait) {
			p = p.addRemedy("%s", v.reported(item.Summary))
		}
	}

	p = p.addRemedy("Until it is finished, nodes start nothing that cannot be undone.")
	if l.Item(model.ItemKeys).State == checklist.Open {
		p.Severity = Bad
	}
	return []Problem{p}
}
