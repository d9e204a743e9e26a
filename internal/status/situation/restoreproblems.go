package situation

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

// restoreProblems is one problem for all open items of the checklist after a restore.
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
	var left []string
	for _, item := range l.Items {
		if item.State == checklist.Open && !item.Needs(checklist.Wait) {
			left = append(left, item.Summary)
		}
	}
	severity := Warn
	if l.Item(cluster.ItemKeys).State == checklist.Open {
		severity = Bad
	}
	return []Problem{{restoreUnfinished.of("", ""), severity, fmt.Sprintf("The restore is not finished: %s of its checklist %s open.", words.Plural(l.Open, "item"), words.Are(l.Open)),
		strings.Join(left, " "), paths.Checklist, "Open checklist"}}
}
