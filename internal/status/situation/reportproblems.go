package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/paths"
)

// reportProblems are of nodes that cannot find out what is on their tokens, or cannot tell the cluster. What pages say of
// them is from before.
func (v *Situation) reportProblems() []Problem {
	type kind struct{ what, cause string }
	var list []Problem
	for _, name := range v.Names() {
		seen := v.Seen[name]
		if !seen.Answers {
			continue
		}
		late := map[kind][]acts.Overdue{}
		var order []kind
		for _, o := range seen.Health.Overdue {
			k := kind{o.What, o.Cause}
			if o.Cause == acts.CauseMajority {
				k.what = "" // then it can tell nothing at all
			}
			if late[k] == nil {
				order = append(order, k)
			}
			late[k] = append(late[k], o)
		}
		for _, k := range order {
			if k.cause != acts.CauseMajority || v.Status.Quorum { // else this node says more of it
				list = append(list, v.overdue(name, k.what, k.cause, late[k]))
			}
		}
		for _, label := range slices.Sorted(maps.Keys(seen.Health.Unlisted)) {
			n := seen.Health.Unlisted[label]
			list = append(list, Problem{keysUnlisted.of(name, label), Bad, fmt.Sprintf("%s of slot %s on %s %s not listed: the slot holds more than the maximum of %d.", words.Plural(n, "key"), label, name, words.Are(n), len(v.State.Keys[label][name].Keys)),
				"They are not shown and not copied to other nodes. Delete keys that are no longer needed, or create new keys in another slot.", v.PageOn(name, "/slots"), "Show slots"})
		}
	}
	return list
}

// overdue is what a node could not find out or tell for one cause.
func (v *Situation) overdue(name, what, cause string, late []acts.Overdue) Problem {
	since, names := late[0].Since, []string{}
	for _, o := range late {
		if o.Since.Before(since) {
			since = o.Since
		}
		if o.Name != "" {
			names = append(names, o.Name)
		}
	}
	slots := map[bool]string{true: "slot ", false: "slots "}[len(names) == 1] + some(names)
	p := Problem{Identity: reportOverdue.of(name, ""), Severity: Bad, Path: v.PageOn(name, "/slots"), Action: "Show slots"}
	switch what {
	case acts.DueKeys:
		p.Text = fmt.Sprintf("The keys of %s on %s cannot be listed", slots, name)
		p.Remedy = "Pages show old data for them, and new keys are not copied to other nodes."
	case acts.DueMark:
		p.Text = fmt.Sprintf("If a program deletes a key of %s on %s, the other nodes do not delete it", slots, name)
		p.Remedy = "Deleted keys stay on the other nodes until somebody deletes them everywhere."
	case acts.DueSlot:
		p.Text = fmt.Sprintf("%s cannot report the state of %s to the other nodes", name, slots)
		p.Remedy = "Their pages show the previous state."
	case acts.DueApp:
		p.Text = fmt.Sprintf("%s cannot report the result of restarting %s to the other nodes", name, some(names))
		p.Remedy, p.Path, p.Action = "Their pages show the previous restart.", v.PageOn(name, "/applications"), "Show applications"
	case acts.DueReceipts:
		p.Text, p.Remedy = name+" cannot send its receipts to the other nodes", "They do not know yet what was imported there."
		p.Path, p.Action = v.PageOn(name, "/sync"), "Show packages"
	case acts.DueAudit:
		p.Text, p.Remedy = name+" cannot write to the audit log of the cluster", "Until then, its entries are kept on its disk."
		p.Path, p.Action = v.PageOn(name, "/audit"), "Show audit log"
	default:
		p.Text, p.Remedy = name+" cannot report anything to the other nodes", "Their pages show old data for it."
		p.Path, p.Action = "/cluster", "Show nodes"
	}
	p.Text += ": " + words.Stopped(late[0].Why)
	p.Remedy = fmt.Sprintf("The problem started %s. The node keeps trying. %s %s", words.Relative(since, v.Now), p.Remedy, map[string]string{
		acts.CauseHSM:      fmt.Sprintf("Check that the HSM is connected and responds. The log of %s has details.", name),
		acts.CauseMajority: fmt.Sprintf("Check that %s can reach the other nodes.", name),
		acts.CauseNode:     fmt.Sprintf("Check whether the disk of %s is full or broken. Its log has details.", name),
	}[cause])
	if cause == acts.CauseCluster {
		p.Remedy += fmt.Sprintf("If the reason does not show what to do, report this as a bug in Keyferry and include the log of %s.", name)
	}
	return p
}

// PageOn is the address of a page as a node shows it, within this console.
func (v *Situation) PageOn(name, path string) string {
	if name == v.Node {
		return path
	}
	return paths.On(name, path)
}
